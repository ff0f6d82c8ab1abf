package email

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
)

func TestIncoming_RedactsSignInLinks(t *testing.T) {
	secret := rand.Text()
	for _, path := range []string{"/signin#invitation=", "/portal/#link=", "/?url=%2Fsignin%23invitation%3D"} {
		raw := "From: crm@example.com\r\nContent-Type: text/html\r\n\r\n<p>https://example.com" + path + secret + "</p>"
		var folder folder
		m := newIncoming(folder, mailfetch.Entry{}, []byte(raw), time.Now())
		if got := m.Text + m.HTML; strings.Contains(got, secret) || !strings.Contains(got, path+"redacted") {
			t.Errorf("got %q, want the link without its secret", got)
		}
	}
}
