package mail

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/emersion/go-msgauth/dkim"

	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

func TestSend_OAuthAndDKIM(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("client_secret") != "s3cret" || r.FormValue("refresh_token") != "refresh" {
			http.Error(w, "internal page", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token": "access", "expires_in": 3600}`)
	}))
	defer provider.Close()
	public, private, _ := ed25519.GenerateKey(nil)
	der, _ := x509.MarshalPKCS8PrivateKey(private)
	tlsConfig, roots := newTestTLSConfig(t)
	sink := smtpsink.New(t, tlsConfig, false, func(user, secret string) bool { return user == "post" && secret == "Bearer access" })
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	s := &Sender{AllowedNetworks: loopback, RootCAs: roots, Settings: Settings{
		Server: sink.Addr,
		From:   "crm@example.com",
		DKIM:   DKIMSettings{Selector: "crm", KeyFile: password(t, string(keyPEM))},
	}}
	msg := Message{
		To:          []string{"Ján <jan@acme.test>"},
		Cc:          []string{"eva@acme.test"},
		ReplyTo:     "ana@example.com",
		Subject:     strings.Repeat("Žltá faktúra ", 12),
		Text:        ".\na  b \n\n",
		HTML:        "<p>é</p>",
		Unsubscribe: "https://example.com/unsubscribe/x",
		Attachments: []Attachment{{Name: "a\r\nX-Injected: 1", Type: "text/plain\r\nX-Injected: 1", Data: []byte("x")}},
	}
	grant := Grant{TokenURL: provider.URL, ClientID: "id", ClientSecret: "wrong", RefreshToken: "refresh"}
	if _, err := grant.Token(t.Context(), loopback); err == nil || strings.Contains(err.Error(), "internal page") {
		t.Errorf("wrong client secret: got %v", err)
	}
	grant.ClientSecret = "s3cret"
	token, err := grant.Token(t.Context(), loopback)
	if err != nil {
		t.Fatal(err)
	}
	s.Login = Login{User: "post", AccessToken: token.AccessToken}
	for from, want := range map[string]int{"": 1, "Ana <ana@sales.example.com>": 1, "eve@notexample.com": 0} {
		msg.From = from
		if err := Send(t.Context(), s, msg); err != nil {
			t.Fatal(err)
		}
		raw := sink.Next(t).Raw
		signatures, err := dkim.VerifyWithOptions(bytes.NewReader(raw), &dkim.VerifyOptions{LookupTXT: func(string) ([]string, error) {
			return []string{"v=DKIM1; k=ed25519; p=" + base64.StdEncoding.EncodeToString(public)}, nil
		}})
		if err != nil || len(signatures) != want || want > 0 && signatures[0].Err != nil || bytes.Contains(raw, []byte("\nX-Injected")) {
			t.Errorf("from %q: want %d valid signatures and no added header in\n%s", from, want, raw)
		}
	}
}
