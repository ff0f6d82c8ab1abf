package email

import (
	"crypto/rand"
	"encoding/base64"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
)

const linkContact = "01a2cff7c35f7e8c8d61664bb7ff2c13"

func TestIncoming_RedactsSignInLinks(t *testing.T) {
	secret := rand.Text()
	for _, path := range []string{"/signin#invitation=", "/portal/#link=", "/?url=%2Fsignin%23invitation%3D"} {
		raw := "From: crm@example.com\r\nContent-Type: text/html\r\n\r\n<p>https://example.com" + path + secret + "</p>"
		var folder folder
		m := newIncoming(app.Env{}, folder, mailfetch.Entry{}, []byte(raw), time.Now())
		if got := m.Text + m.HTML; strings.Contains(got, secret) || !strings.Contains(got, "=redacted") {
			t.Errorf("got %q, want the link without its secret", got)
		}
	}
}

func TestRedactLinks_QuotedAndRewritten(t *testing.T) {
	const first, second = "ABCDEFGHIJKLM", "NOPQRSTUVWXYZ"
	for _, text := range []string{
		"> /signin#invitation=" + first + "\r\n> " + second,
		"/portal/#li=\r\nnk=3D" + linkContact + first + second,
		"/portal/#link=" + linkContact + first + "<wbr>" + second,
		"u=%252Fportal%252F%2523link%253D" + linkContact + first + second,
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

func TestRedactLinks_WrappedOrEncodedAnywhere(t *testing.T) {
	secret := linkContact + rand.Text()
	for _, wrap := range []string{"=\r\n", "\n> ", "=\n> ", "=<br>", "\n\n"} {
		for i := range len(secret) {
			text := "#link=3D" + secret[:i] + wrap + secret[i:] + "\nThanks"
			if got := outgoing.RedactLinks(text); got != "#link=3Dredacted\nThanks" {
				t.Errorf("%q: got %q", text, got)
			}
		}
	}
	for _, path := range []string{"/portal/#link=" + secret, "/signin#invitation=" + rand.Text()} {
		for _, link := range []string{path, "a" + path, "ab" + path, url.QueryEscape(path)} {
			text := "?u=" + base64.RawStdEncoding.EncodeToString([]byte(link)) + "\nThanks"
			if got := outgoing.RedactLinks(text); !strings.HasSuffix(got, "redacted\nThanks") || len(got) > 35 {
				t.Errorf("%q: got %q", link, got)
			}
		}
	}
}

func TestIncoming_KeepsTokensAboveTheQuote(t *testing.T) {
	const own, quoted = "See https://files.test/1aB2cD3eF4gH5iJ6kL7", "9zY8xW7vU6tS5rQ4pO3"
	raw := "From: rui@acme.test\n\n" + own + "\n\nOn Monday, CRM <crm@example.com> wrote:\n> #invitation=" + rand.Text() +
		" <https://scanner.test/" + quoted + ">\n"
	m := newIncoming(app.Env{}, folder{}, mailfetch.Entry{}, []byte(raw), time.Now())
	if !strings.Contains(m.Text, own) || strings.Contains(m.Text, quoted) {
		t.Errorf("got %q, want only the quoted token removed", m.Text)
	}
}
