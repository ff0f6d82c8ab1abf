// Package mail composes emails and sends them through an SMTP server.
//
// The templates are in the templates directory, one file per kind and language. A [Sender] connects over TLS
// through package egress. It has no queue: a failure is returned to the caller immediately.
//
// A Sender is safe for concurrent use and starts no goroutines.
package mail

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

// Error codes.
const (
	CodeUnavailable crm.Code = "mail_unavailable" // no mail server is accepting the email right now
	CodeRefused     crm.Code = "mail_refused"     // the mail server rejected the email
)

// timeout limits the whole SMTP session.
const timeout = 20 * time.Second

// implicitTLSPort is the port on which TLS starts with the first byte. Other ports use STARTTLS.
const implicitTLSPort = 465

// Settings configure a node's SMTP server.
type Settings struct {
	Server       string `yaml:"server"`        // SMTP server, such as mail.example.com:587; empty disables email
	From         string `yaml:"from"`          // sender address, such as "Acme <service@example.com>"
	User         string `yaml:"user"`          // SMTP user name; empty disables authentication
	PasswordFile string `yaml:"password_file"` // file with the SMTP password; read for each email
	Plain        bool   `yaml:"plain"`         // disables TLS; allowed only for a server on the same machine
}

// Validate checks the settings. An error starts with the name of the invalid key.
func (s *Settings) Validate() error {
	if s.Server == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(s.Server)
	if n, perr := strconv.Atoi(port); err != nil || perr != nil || n < 1 || n > 65535 || host == "" {
		return fmt.Errorf("server: %q is not host:port, such as mail.example.com:587", s.Server)
	}
	if _, err := mail.ParseAddress(s.From); err != nil {
		return fmt.Errorf("from: %q is not a valid email address", s.From)
	}
	if (s.User == "") != (s.PasswordFile == "") {
		return errors.New("user: set both user and password_file, or neither")
	}
	ip, err := netip.ParseAddr(host)
	if s.Plain && host != "localhost" && (err != nil || !ip.IsLoopback()) {
		return fmt.Errorf("plain: emails contain sign-in links and %s is a remote host: remove plain to use TLS", host)
	}
	return nil
}

// A Sender sends emails through one SMTP server.
type Sender struct {
	Settings
	AllowedNetworks []netip.Prefix // private networks that may be contacted, such as the server's
	RootCAs         *x509.CertPool // trusted CAs for the server; nil means the system roots

	implicitTLSPort int // overrides the default of 465, for tests
}

// A Message is an email to one recipient.
type Message struct {
	To          string // email address
	Subject     string // one line
	Text        string // plain text with \n line endings
	Attachments []Attachment
}

// An Attachment is a file that is attached to an email.
type Attachment struct {
	Name, Type string // such as "invoice.pdf" and "application/pdf"
	Data       []byte
}

// Send delivers the email to the server. The error has code [CodeUnavailable] if a retry may succeed,
// [CodeRefused] if the server rejects the email, and [egress.CodeRefused] if the server's address is not
// allowed.
func (s *Sender) Send(ctx context.Context, msg Message) error {
	m, err := s.buildMessage(msg)
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: "send mail", Item: msg.To, Message: "invalid email address", Err: err}
	}
	c, err := s.client()
	if err == nil {
		err = c.DialAndSendWithContext(ctx, m)
	}
	if err == nil || m.IsDelivered() { // an error after the server has accepted the email does not matter
		return nil
	}
	if crmErr, ok := errors.AsType[*crm.Error](err); ok {
		return crmErr
	}
	if sendErr, ok := errors.AsType[*gomail.SendError](err); ok && !sendErr.IsTemp() && sendErr.ErrorCode() >= 500 {
		return &crm.Error{Code: CodeRefused, Op: "send mail", Item: msg.To, Message: "the mail server rejected the email: " + oneLine(err), Err: err}
	}
	return &crm.Error{Code: CodeUnavailable, Op: "send mail", Item: s.Server, Message: "the email was not sent: " + oneLine(err), Err: err}
}

// MayBeDelivered reports whether the server may have accepted an email although Send returned err, because its answer to
// the content was lost.
func MayBeDelivered(err error) bool {
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	return ok && sendErr.ErrorCode() == 0 && (sendErr.Reason == gomail.ErrSMTPDataClose || sendErr.Reason == gomail.ErrWriteContent)
}

// oneLine returns the error message on a single line.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

func (s *Sender) buildMessage(msg Message) (*gomail.Msg, error) {
	m := gomail.NewMsg()
	m.Subject(msg.Subject)
	m.SetBodyString(gomail.TypeTextPlain, msg.Text)
	m.SetGenHeader("Auto-Submitted", "auto-generated") // suppresses automatic replies
	for _, f := range msg.Attachments {
		if err := m.AttachReader(f.Name, bytes.NewReader(f.Data), gomail.WithFileContentType(gomail.ContentType(cmp.Or(f.Type, "application/octet-stream")))); err != nil {
			return m, err
		}
	}
	return m, errors.Join(m.From(s.From), m.To(msg.To))
}

func (s *Sender) client() (*gomail.Client, error) {
	host, portText, err := net.SplitHostPort(s.Server)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, err
	}
	tlsConfig := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: s.RootCAs}
	dial := egress.Dialer(s.AllowedNetworks).DialContext
	options := []gomail.Option{gomail.WithPort(port), gomail.WithTimeout(timeout), gomail.WithTLSConfig(tlsConfig), gomail.WithTLSPolicy(gomail.TLSMandatory), gomail.WithoutNoop()}
	switch {
	case s.Plain:
		options = append(options, gomail.WithTLSPolicy(gomail.NoTLS))
	case port == cmp.Or(s.implicitTLSPort, implicitTLSPort):
		dialTCP := dial
		dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialTCP(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, tlsConfig), nil
		}
		options = append(options, gomail.WithSSL())
	}
	if s.User != "" {
		password, err := os.ReadFile(s.PasswordFile)
		if err != nil {
			return nil, fmt.Errorf("read the password: %w", err)
		}
		options = append(options, gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin), gomail.WithUsername(s.User), gomail.WithPassword(strings.TrimSpace(string(password))))
	}
	return gomail.NewClient(host, append(options, gomail.WithDialContextFunc(dial))...)
}
