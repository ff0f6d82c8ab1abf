package mailserver

import (
	"io"
	"strings"
	"time"

	"github.com/emersion/go-imap/v2/imapserver"
	"github.com/emersion/go-imap/v2/imapserver/imapmemserver"
	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

type imapSession struct {
	*imapmemserver.UserSession // nil before Login
	server                     *Server
}

func (s *imapSession) Login(user, password string) error {
	if !s.server.isPassword(password) {
		return imapserver.ErrAuthFailed
	}
	s.UserSession = imapmemserver.NewUserSession(s.server.Account(user))
	return nil
}

func (s *imapSession) AuthenticateMechanisms() []string { return []string{"XOAUTH2"} }

func (s *imapSession) Authenticate(string) (sasl.Server, error) { return xoauth2{s}, nil }

// xoauth2 accepts the server's password as an access token.
type xoauth2 struct{ session *imapSession }

func (x xoauth2) Next(response []byte) (challenge []byte, done bool, err error) {
	if response == nil {
		return nil, false, nil
	}
	user, token, _ := strings.Cut(string(response), "\x01auth=Bearer ")
	return nil, true, x.session.Login(strings.TrimPrefix(user, "user="), strings.TrimSuffix(token, "\x01\x01"))
}

type smtpSession struct {
	server  *Server
	message Message
}

func (s *smtpSession) AuthMechanisms() []string { return []string{sasl.Plain} }

func (s *smtpSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, _, password string) error {
		if !s.server.isPassword(password) {
			return smtp.ErrAuthFailed
		}
		return nil
	}), nil
}

func (s *smtpSession) Mail(from string, _ *smtp.MailOptions) error {
	s.message = Message{From: from}
	return nil
}

func (s *smtpSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if name, _ := splitAddress(to); name == "reject" {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "User unknown"}
	}
	s.message.To = append(s.message.To, to)
	return nil
}

func (s *smtpSession) Data(r io.Reader) (err error) {
	if s.message.Raw, err = io.ReadAll(r); err != nil {
		return err
	}
	return s.server.accept(s.message)
}

func (s *smtpSession) Reset()        { s.message = Message{} }
func (s *smtpSession) Logout() error { return nil }

// Idle polls for updates. The library's version misses a message that arrives just before the IDLE command, which the
// client then finds only after its timeout.
func (s *imapSession) Idle(w *imapserver.UpdateWriter, stop <-chan struct{}) error {
	for tick := time.Tick(50 * time.Millisecond); ; {
		if err := s.Poll(w, true); err != nil {
			return err
		}
		select {
		case <-stop:
			return nil
		case <-tick:
		}
	}
}
