package mail

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

var here = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}

// certified returns what a server on this machine shows, and who vouches for it.
func certified(t *testing.T) (*tls.Config, *x509.CertPool) {
	s := httptest.NewTLSServer(nil)
	t.Cleanup(s.Close)
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, roots
}

func password(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSend(t *testing.T) {
	secure, roots := certified(t)
	sink := smtpsink.New(t, secure, false, func(user, password string) bool { return user == "post" && password == "s3cret" })
	s := &Sender{Settings: Settings{Server: sink.Addr, From: "Acme <service@example.com>", User: "post", PasswordFile: password(t, "s3cret")}, Allowed: here, Roots: roots}
	letter := Letter{To: "ana@example.com", Subject: "Žltá faktúra\r\nBcc: eve@example.com", Text: "Dobrý deň,\n\n.\nBye", Files: []File{{Name: "faktúra.pdf", Type: "application/pdf", Data: []byte("%PDF")}}}
	if err := s.Send(t.Context(), letter); err != nil {
		t.Fatal(err)
	}
	got := sink.Next(t)
	if got.From != "service@example.com" || got.To != "ana@example.com" || !got.TLS || !strings.HasPrefix(got.Subject, "Žltá faktúra") || got.Text != letter.Text {
		t.Errorf("got %+v", got)
	}
	if got.Header.Get("Bcc") != "" || got.Header.Get("Message-Id") == "" || got.Header.Get("Auto-Submitted") != "auto-generated" {
		t.Errorf("header %v", got.Header)
	}
	if file := strings.TrimSpace(got.Files["faktúra.pdf"]); file != base64.StdEncoding.EncodeToString([]byte("%PDF")) {
		t.Errorf("files %v", got.Files)
	}

	for to, code := range map[string]crm.Code{"nobody@example.com": CodeRefused, "later@example.com": CodeUnavailable, "no address": crm.CodeInvalid, "a@example.com, b@example.com": crm.CodeInvalid, "a@example.com\r\nRCPT TO:<eve@example.com>": crm.CodeInvalid} {
		if err := s.Send(t.Context(), Letter{To: to, Subject: "x", Text: "x"}); crm.CodeOf(err) != code {
			t.Errorf("to %q: %v", to, err)
		}
	}
	for what, spoil := range map[string]func(*Sender){
		"a wrong password":         func(s *Sender) { s.PasswordFile = password(t, "guess") },
		"no password":              func(s *Sender) { s.PasswordFile = "/nowhere" },
		"a false server":           func(s *Sender) { s.Roots = nil },
		"nobody listens":           func(s *Sender) { s.Server = "127.0.0.1:1" },
		"a server that has no TLS": func(s *Sender) { s.Server = smtpsink.New(t, nil, false, nil).Addr },
	} {
		other := *s
		spoil(&other)
		if err := other.Send(t.Context(), letter); crm.CodeOf(err) != CodeUnavailable || strings.Contains(err.Error(), "guess") {
			t.Errorf("%s: %v", what, err)
		}
	}
	other := *s
	other.Allowed = nil
	if err := other.Send(t.Context(), letter); crm.CodeOf(err) != egress.CodeRefused {
		t.Errorf("a private network: %v", err)
	}
	if sink.Waiting() != 0 {
		t.Error("a letter left that was said not to")
	}
}

// A server at port 465 speaks TLS before it says a word.
func TestSend_AtOnce(t *testing.T) {
	secure, roots := certified(t)
	sink := smtpsink.New(t, secure, true, func(user, password string) bool { return user == "post" && password == "s3cret" })
	port := netip.MustParseAddrPort(sink.Addr).Port()
	s := &Sender{Settings: Settings{Server: sink.Addr, From: "service@example.com", User: "post", PasswordFile: password(t, "s3cret")}, Allowed: here, Roots: roots, portTLS: int(port)}
	if err := s.Send(t.Context(), Letter{To: "ana@example.com", Subject: "x", Text: "x"}); err != nil {
		t.Fatal(err)
	}
	if !sink.Next(t).TLS {
		t.Error("no TLS")
	}
}

func TestSend_Plain(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	s := &Sender{Settings: Settings{Server: sink.Addr, From: "service@example.com", Plain: true}, Allowed: here}
	if err := s.Send(t.Context(), Letter{To: "ana@example.com", Subject: "x", Text: "x"}); err != nil {
		t.Fatal(err)
	}
	if sink.Next(t).TLS {
		t.Error("TLS with a server that has none")
	}
}

func TestSettings(t *testing.T) {
	for text, s := range map[string]Settings{
		"":         {},
		" ":        {Server: "mail.example.com:587", From: "a@example.com"},
		"  ":       {Server: "localhost:25", From: "Acme <a@example.com>", Plain: true},
		"server":   {Server: "mail.example.com", From: "a@example.com"},
		"from":     {Server: "mail.example.com:587", From: "Acme"},
		"user":     {Server: "mail.example.com:587", From: "a@example.com", User: "a"},
		"plain":    {Server: "mail.example.com:25", From: "a@example.com", Plain: true},
		"server: ": {Server: "mail.example.com:smtp", From: "a@example.com"},
	} {
		err := s.Validate()
		if want := strings.TrimSpace(text); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: %v", s, err)
		}
	}
}

// Every letter is there in every language, and says the same things.
func TestWrite(t *testing.T) {
	w := Words{Company: "Acme & Søn", Name: "Ana <b>", Link: "https://lisbon.example.com/portal/#link=AB", Report: "Won deals"}
	seen := map[string]bool{}
	for _, kind := range []Kind{Invitation, Welcome, SignIn, Report} {
		for _, language := range []string{"en", "fr-CA", "es_MX", "sk"} {
			l, err := Write(kind, "ana@example.com", w, "", language)
			if err != nil {
				t.Fatal(err)
			}
			if seen[l.Text] || !strings.Contains(l.Subject, cmp.Or(map[Kind]string{Report: w.Report}[kind], w.Company)) || strings.Contains(l.Subject, "\n") || !strings.Contains(l.Text, w.Name) || !strings.Contains(l.Text, "\n"+w.Link+"\n") {
				t.Errorf("%s in %s: %q %q", kind, language, l.Subject, l.Text)
			}
			seen[l.Text] = true
		}
	}
	files, err := letterFiles.ReadDir("letters")
	if err != nil || len(files) != len(seen) {
		t.Errorf("%d files for %d letters, %v", len(files), len(seen), err)
	}
	for _, wanted := range [][]string{nil, {""}, {"tlh", "xx"}, {"; DROP"}} {
		if l, err := Write(SignIn, "", w, wanted...); err != nil || !strings.HasPrefix(l.Text, "Hello") {
			t.Errorf("%q: %v %v", wanted, l, err)
		}
	}
}
