// Package smtpsink has a mail server for tests, which delivers to nobody.
package smtpsink

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// A Sink keeps the letters that it was given.
type Sink struct {
	Addr string // host:port on this machine

	login func(user, password string) bool
	got   chan Letter
}

// A Letter is as it came in.
type Letter struct {
	From, To string // of the envelope
	TLS      bool   // how it came
	Header   mail.Header
	Subject  string // decoded
	Text     string
	Files    map[string]string // by name; what is in it, as it was encoded
}

// New starts a Sink that ends with the test. With a certificate it speaks TLS when it is asked to, or
// at once if implicit is set. login is asked if it is not nil.
func New(tb testing.TB, secure *tls.Config, implicit bool, login func(user, password string) bool) *Sink {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	s := &Sink{Addr: ln.Addr().String(), login: login, got: make(chan Letter, 100)}
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) { return &session{sink: s, conn: c}, nil }))
	server.Domain, server.TLSConfig, server.ErrorLog = "localhost", secure, log.New(io.Discard, "", 0)
	if implicit {
		ln = tls.NewListener(ln, secure)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ln) })
	tb.Cleanup(func() { server.Close(); serving.Wait() })
	return s
}

// Next returns the next letter. The test fails if none comes.
func (s *Sink) Next(tb testing.TB) Letter {
	tb.Helper()
	select {
	case l := <-s.got:
		return l
	case <-time.After(10 * time.Second):
		tb.Fatal("no letter came")
		return Letter{}
	}
}

// Waiting returns how many letters came that nobody has looked at.
func (s *Sink) Waiting() int { return len(s.got) }

type session struct {
	sink   *Sink
	conn   *smtp.Conn
	letter Letter
	known  bool
}

func (x *session) Reset() {}

func (x *session) Logout() error { return nil }

func (x *session) AuthMechanisms() []string { return []string{sasl.Plain} }

func (x *session) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if x.sink.login == nil || !x.sink.login(user, password) {
			return smtp.ErrAuthFailed
		}
		x.known = true
		return nil
	}), nil
}

func (x *session) Mail(from string, _ *smtp.MailOptions) error {
	if x.sink.login != nil && !x.known {
		return smtp.ErrAuthRequired
	}
	_, secure := x.conn.TLSConnectionState()
	x.letter = Letter{From: from, TLS: secure, Files: map[string]string{}}
	return nil
}

// Rcpt knows nobody who is called nobody, and is too busy for who is called later.
func (x *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	switch name, _, _ := strings.Cut(to, "@"); name {
	case "nobody":
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "no such person"}
	case "later":
		return &smtp.SMTPError{Code: 451, EnhancedCode: smtp.EnhancedCode{4, 3, 0}, Message: "try again"}
	}
	x.letter.To = to
	return nil
}

func (x *session) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	l := x.letter
	l.Header = m.Header
	if l.Subject, err = new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject")); err != nil {
		return err
	}
	if err := l.read(m); err != nil {
		return err
	}
	x.sink.got <- l
	return nil
}

func (l *Letter) read(m *mail.Message) error {
	media, params, err := mime.ParseMediaType(m.Header.Get("Content-Type"))
	if err != nil {
		return err
	}
	if !strings.HasPrefix(media, "multipart/") {
		text, err := io.ReadAll(quotedprintable.NewReader(m.Body))
		l.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
		return err
	}
	parts := multipart.NewReader(m.Body, params["boundary"])
	for {
		p, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		text, err := io.ReadAll(p)
		if err != nil {
			return err
		}
		if p.FileName() != "" {
			name, err := new(mime.WordDecoder).DecodeHeader(p.FileName())
			if err != nil {
				return err
			}
			l.Files[name] = string(text)
		} else {
			l.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
		}
	}
}
