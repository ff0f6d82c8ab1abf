package client_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/client"
)

func TestVerifyWebhook_AcceptsOnlyARecentSignedBody(t *testing.T) {
	const body = `{"type":"lead.created"}`
	secret := "whsec_" + strings.Repeat("A1b2", 8)
	signer, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		body, secret string
		age          time.Duration
	}{"valid": {body, secret, 0}, "changed": {body + " ", secret, 0}, "old": {body, secret, time.Hour}, "other secret": {body, secret + "C3d4", 0}} {
		at := time.Now().Add(-tc.age)
		signature, _ := signer.Sign("1", at, []byte(body))
		r := httptest.NewRequest("POST", "/", strings.NewReader(tc.body))
		r.Header.Set("webhook-id", "1")
		r.Header.Set("webhook-timestamp", fmt.Sprint(at.Unix()))
		r.Header.Set("webhook-signature", signature)
		if got, err := client.VerifyWebhook(r, tc.secret); (err == nil) != (name == "valid") || (got.Type == "lead.created") != (err == nil) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}
