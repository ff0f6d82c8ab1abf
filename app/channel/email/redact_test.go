package email

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/outgoing"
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

func TestRedactLinks_QuotedAndRewritten(t *testing.T) {
	const first, second = "ABCDEFGHIJKLM", "NOPQRSTUVWXYZ"
	for _, text := range []string{
		"> /signin#invitation=" + first + "\r\n> " + second,
		"/portal/#li=\r\nnk=3D" + first + second,
		"/portal/#link=" + first + "<wbr>" + second,
		"u=%252Fportal%252F%2523link%253D" + first + second,
		"__https://example.com/signin*invitation=" + first + second + "__;",
		"u=https-3A__example.com_signin-23invitation-3D" + first + second,
		"/forms/confirm/" + strings.Repeat(first, 4) + "\n" + second,
	} {
		got := outgoing.RedactLinks(text + "\nThanks")
		if strings.Contains(got, first) || strings.Contains(got, second) || !strings.HasSuffix(got, "\nThanks") {
			t.Errorf("%q: got %q", text, got)
		}
	}
	const ordinary = "https://example.com/#link=top and event_invitation_" + first + second
	if got := outgoing.RedactLinks(ordinary); got != ordinary {
		t.Errorf("got %q, want it unchanged", got)
	}
}
