// Package smtpsink provides an SMTP server for tests that captures email instead of delivering it.
package smtpsink

import (
	"bytes"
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
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// A Sink is an SMTP server that stores the emails that it receives.
type Sink struct {
	Addr string // host:port on this machine

	checkLogin func(user, password string) bool
	received   chan Email
	limit      atomic.Pointer[limit]
}

// An Email is a message that the sink received.
type Email struct {
	From, To string // envelope addresses
	TLS      bool   // whether the connection used TLS
	Raw      []byte
	Header   mail.Header
	Subject  string // decoded
	Text     string
	HTML     string
	Files    map[string]string // attachments by file name, still transfer-encoded
}

// New starts a Sink that stops when the test ends. If tlsConfig is not nil, the sink supports STARTTLS, or
// uses TLS from the start if implicitTLS is set. If checkLogin is not nil, clients must authenticate with
// credentials that it accepts.
func New(tb testing.TB, tlsConfig *tls.Config, implicitTLS bool, checkLogin func(user, password string) bool) *Sink {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	s := &Sink{Addr: ln.Addr().String(), checkLogin: checkLogin, received: make(chan Email, 1000)}
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) { return &session{sink: s, conn: c}, nil }))
	server.Domain, server.TLSConfig, server.ErrorLog = "localhost", tlsConfig, log.New(io.Discard, "", 0)
	server.AllowInsecureAuth = tlsConfig == nil
	if implicitTLS {
		ln = tls.NewListener(ln, tlsConfig)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ln) })
	tb.Cleanup(func() {
		server.Close()
		ln.Close() // server.Close closes the listener only if Serve has already registered it
		serving.Wait()
	})
	return s
}

// Next returns the next email. It fails the test if none arrives within 10 seconds.
func (s *Sink) Next(tb testing.TB) Email {
	tb.Helper()
	select {
	case email := <-s.received:
		return email
	case <-time.After(10 * time.Second):
		tb.Fatal("timed out waiting for an email")
		return Email{}
	}
}

// UnreadCount returns the number of received emails that Next has not returned yet.
func (s *Sink) UnreadCount() int { return len(s.received) }

type limit struct {
	left  atomic.Int64
	reply *smtp.SMTPError
}

// Limit makes the sink accept n more emails, and answer the content of any further one with a code and a text.
func (s *Sink) Limit(n int64, code int, text string) {
	l := &limit{reply: &smtp.SMTPError{Code: code, EnhancedCode: smtp.NoEnhancedCode, Message: text}}
	l.left.Store(n)
	s.limit.Store(l)
}

// RemoveLimit undoes Limit.
func (s *Sink) RemoveLimit() { s.limit.Store(nil) }

// NextByRecipient returns the next n emails, which may arrive in any order. It fails the test if two have one recipient.
func (s *Sink) NextByRecipient(tb testing.TB, n int) map[string]Email {
	tb.Helper()
	emails := map[string]Email{}
	for i := range n {
		email := s.Next(tb)
		if emails[email.To] = email; len(emails) == i {
			tb.Fatalf("got a second email to %s", email.To)
		}
	}
	return emails
}

type session struct {
	sink          *Sink
	conn          *smtp.Conn
	email         Email
	authenticated bool
}

func (s *session) Reset() {}

func (s *session) Logout() error { return nil }

func (s *session) AuthMechanisms() []string { return []string{sasl.Plain, "XOAUTH2"} }

func (s *session) Auth(mechanism string) (sasl.Server, error) {
	check := func(_, user, password string) error {
		if s.sink.checkLogin == nil || !s.sink.checkLogin(user, password) {
			return smtp.ErrAuthFailed
		}
		s.authenticated = true
		return nil
	}
	if mechanism == sasl.Plain {
		return sasl.NewPlainServer(check), nil
	}
	return xoauth2(check), nil
}

// xoauth2 passes "Bearer TOKEN" as the password.
type xoauth2 sasl.PlainAuthenticator

func (check xoauth2) Next(response []byte) (challenge []byte, done bool, err error) {
	user, token, _ := strings.Cut(strings.TrimSuffix(string(response), "\x01\x01"), "\x01auth=")
	return nil, true, check("", strings.TrimPrefix(user, "user="), token)
}

func (s *session) Mail(from string, _ *smtp.MailOptions) error {
	if s.sink.checkLogin != nil && !s.authenticated {
		return smtp.ErrAuthRequired
	}
	_, usesTLS := s.conn.TLSConnectionState()
	s.email = Email{From: from, TLS: usesTLS, Files: map[string]string{}}
	return nil
}

// Rcpt rejects the local parts "nobody" and "denied" with a permanent error, and "later" with a temporary one.
func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	switch name, _, _ := strings.Cut(to, "@"); name {
	case "nobody":
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "no such person"}
	case "denied":
		return &smtp.SMTPError{Code: 554, EnhancedCode: smtp.EnhancedCode{5, 7, 1}, Message: "relay access denied"}
	case "later":
		return &smtp.SMTPError{Code: 451, EnhancedCode: smtp.EnhancedCode{4, 3, 0}, Message: "try again"}
	}
	s.email.To = to
	return nil
}

// Data stores the email. For the local part "silent", it then closes the connection without an answer.
func (s *session) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if l := s.sink.limit.Load(); l != nil && l.left.Add(-1) < 0 {
		return l.reply
	}
	m, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return err
	}
	email := s.email
	email.Raw, email.Header = raw, m.Header
	if email.Subject, err = new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject")); err != nil {
		return err
	}
	if err := email.readBody(m); err != nil {
		return err
	}
	if s.sink.received <- email; strings.HasPrefix(email.To, "silent@") {
		return s.conn.Conn().Close()
	}
	return nil
}

func (email *Email) readBody(m *mail.Message) error {
	media, params, err := mime.ParseMediaType(m.Header.Get("Content-Type"))
	if err != nil {
		return err
	}
	if !strings.HasPrefix(media, "multipart/") {
		text, err := io.ReadAll(quotedprintable.NewReader(m.Body))
		email.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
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
			email.Files[name] = string(text)
		} else if media := p.Header.Get("Content-Type"); strings.HasPrefix(media, "multipart/") {
			if err := email.readBody(&mail.Message{Header: mail.Header(p.Header), Body: bytes.NewReader(text)}); err != nil {
				return err
			}
		} else if strings.HasPrefix(media, "text/html") {
			email.HTML = string(text)
		} else {
			email.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
		}
	}
}
