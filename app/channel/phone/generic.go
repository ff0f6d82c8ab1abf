package phone

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/textproto"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// generic exchanges JSON that is signed as specified by Standard Webhooks (https://www.standardwebhooks.com).
type generic struct{}

const signatureLifetime = 5 * time.Minute

func (generic) check(in api.PhoneLine, _ []agent) error {
	if key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(in.Secret, "whsec_")); in.Secret != "" && (err != nil || len(key) < 24) {
		return app.Invalid("secret", "give at least 24 random bytes in base64, such as the output of `openssl rand -base64 32`")
	}
	return nil
}

func (g generic) receive(_ *line, secret string, r message, now time.Time) (*api.CallEvent, app.File, error) {
	verifier, err := standardwebhooks.NewWebhook(secret)
	if err != nil || verifier.VerifyIgnoringTimestamp(r.body, map[string][]string(r.header)) != nil {
		return nil, app.File{}, errSignature
	}
	if signed, err := strconv.ParseInt(r.header.Get("Webhook-Timestamp"), 10, 64); err != nil || now.Sub(time.Unix(signed, 0)).Abs() > signatureLifetime {
		return nil, app.File{}, &crm.Error{
			Code: crm.CodeUnauthorized,
			Item: "webhook-timestamp",
			Message: "the timestamp is more than 5 minutes off, so the request may be a replay; " +
				"sign each attempt again, and check the clocks",
		}
	}
	return g.decode(r.body)
}

func (generic) decode(body []byte) (*api.CallEvent, app.File, error) {
	reply := app.File{Type: "application/json", Content: []byte("{}\n")}
	var ev api.CallEvent
	decoder := json.NewDecoder(bytes.NewReader(body))
	if decoder.DisallowUnknownFields(); decoder.Decode(&ev) != nil || decoder.More() {
		return nil, reply, app.Invalid("body", "send one JSON object with call_id and status, "+
			"and optionally direction, number, agent, at (RFC 3339) and duration_seconds")
	}
	return &ev, reply, nil
}

func (generic) canDial(l *line) bool { return l.DialURL != "" }

func (generic) dial(l *line, secret string, call api.DialRequest, now time.Time) (m message, err error) {
	signer, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		return m, err
	}
	body, err := json.Marshal(call)
	if err != nil {
		return m, err
	}
	signature, err := signer.Sign(call.CallID, now, body)
	return message{l.DialURL, textproto.MIMEHeader{"Content-Type": {"application/json"}, "Webhook-Id": {call.CallID},
		"Webhook-Timestamp": {strconv.FormatInt(now.Unix(), 10)}, "Webhook-Signature": {signature}}, body}, err
}
