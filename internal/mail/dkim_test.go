package mail

import (
	"bytes"
	"crypto/ed25519"
	"regexp"
	"testing"

	gomail "github.com/wneessen/go-mail"
)

// RFC 6376 allows folding in the h= tag only next to a colon. Some verifiers tolerate more, so this checks the text.
func TestSignedHeaders_AreNotFoldedInsideAName(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	wellFormed := regexp.MustCompile(`\sh=[\w-]+(\s*:\s*[\w-]+)*\s*;`)
	for _, link := range []string{"", "https://example.com/unsubscribe/x"} {
		msg := Message{From: "a@example.com", To: []string{"b@example.com"}, Cc: []string{"c@example.com"}, ReplyTo: "d@example.com", Unsubscribe: link}
		m, err := msg.build()
		if err != nil {
			t.Fatal(err)
		}
		signer := gomail.NewDKIMSigner("example.com", "news", key)
		signer.SignHeaders(msg.signedHeaders()...)
		m.SetDKIM(signer)
		var raw bytes.Buffer
		if _, err := m.WriteTo(&raw); err != nil || !wellFormed.Match(raw.Bytes()) {
			t.Errorf("got %v and\n%s", err, &raw)
		}
	}
}
