// Package mail writes letters to people and gives them to a mail server.
//
// What stands in a letter is a file in the directory letters for each language. A [Sender] speaks
// TLS with its server and calls it through package egress. It keeps nothing: who has asked for a
// letter is told at once if it did not leave.
//
// A Sender may be used by several goroutines at once and starts none.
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

// The codes of this package.
const (
	CodeUnavailable crm.Code = "mail_unavailable" // no mail server takes the letter now
	CodeRefused     crm.Code = "mail_refused"     // the mail server does not take this letter
)

// timeout bounds the whole talk with the server.
const timeout = 20 * time.Second

// portTLS is the port at which servers speak TLS from the first byte. At others they are asked to begin.
const portTLS = 465

// Settings say by which server a node sends mail.
type Settings struct {
	Server       string `yaml:"server"`        // host:port, as mail.example.com:587; empty: the node sends no mail
	From         string `yaml:"from"`          // whom letters come from, as "Acme <service@example.com>"
	User         string `yaml:"user"`          // at the server; empty: it asks for none
	PasswordFile string `yaml:"password_file"` // file with the user's password; read for each letter
	Plain        bool   `yaml:"plain"`         // no TLS: only with a server on the node's own machine
}

// Validate returns what is wrong with the settings, beginning with the name of one.
func (s *Settings) Validate() error {
	if s.Server == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(s.Server)
	if n, perr := strconv.Atoi(port); err != nil || perr != nil || n < 1 || n > 65535 || host == "" {
		return fmt.Errorf("server: %q is not host:port, as mail.example.com:587", s.Server)
	}
	if _, err := mail.ParseAddress(s.From); err != nil {
		return fmt.Errorf("from: %q is no e-mail address", s.From)
	}
	if (s.User == "") != (s.PasswordFile == "") {
		return errors.New("user: user and password_file go together: name both, or none")
	}
	ip, err := netip.ParseAddr(host)
	if s.Plain && host != "localhost" && (err != nil || !ip.IsLoopback()) {
		return fmt.Errorf("plain: letters hold links that let people in, and %s is another machine: leave plain out, so that it is called by TLS", host)
	}
	return nil
}

// A Sender gives letters to one mail server.
type Sender struct {
	Settings
	Allowed []netip.Prefix // private networks that may be called, as that of the server
	Roots   *x509.CertPool // that vouch for the server; nil: those of the machine

	portTLS int // 0: the constant
}

// A Letter is for one person.
type Letter struct {
	To      string // e-mail address
	Subject string // one line
	Text    string // plain, lines end in \n
	Files   []File
}

// A File goes with a letter.
type File struct {
	Name, Type string // as "invoice.pdf", "application/pdf"
	Data       []byte
}

// Send gives the letter to the server. Its error has [CodeUnavailable] if a later try may do,
// [CodeRefused] if the server does not take it, and [egress.CodeRefused] if the server may not be called.
func (s *Sender) Send(ctx context.Context, l Letter) error {
	m, err := s.envelope(l)
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: "send mail", Item: l.To, Message: "this is no address that a letter can go to", Err: err}
	}
	c, err := s.client()
	if err == nil {
		err = c.DialAndSendWithContext(ctx, m)
	}
	if err == nil {
		return nil
	}
	if refused, ok := errors.AsType[*crm.Error](err); ok {
		return refused
	}
	if sent, ok := errors.AsType[*gomail.SendError](err); ok && !sent.IsTemp() && sent.ErrorCode() >= 500 {
		return &crm.Error{Code: CodeRefused, Op: "send mail", Item: l.To, Message: "the mail server does not take the letter: " + reason(err), Err: err}
	}
	return &crm.Error{Code: CodeUnavailable, Op: "send mail", Item: s.Server, Message: "the letter did not leave, and nothing sends it later: " + reason(err), Err: err}
}

// reason returns the error in one line.
func reason(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

func (s *Sender) envelope(l Letter) (*gomail.Msg, error) {
	m := gomail.NewMsg()
	m.Subject(l.Subject)
	m.SetBodyString(gomail.TypeTextPlain, l.Text)
	m.SetGenHeader("Auto-Submitted", "auto-generated") // so that no machine answers
	for _, f := range l.Files {
		if err := m.AttachReader(f.Name, bytes.NewReader(f.Data), gomail.WithFileContentType(gomail.ContentType(cmp.Or(f.Type, "application/octet-stream")))); err != nil {
			return m, err
		}
	}
	return m, errors.Join(m.From(s.From), m.To(l.To))
}

func (s *Sender) client() (*gomail.Client, error) {
	host, text, err := net.SplitHostPort(s.Server)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return nil, err
	}
	secure := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: s.Roots}
	dial := egress.Dialer(s.Allowed).DialContext
	options := []gomail.Option{gomail.WithPort(port), gomail.WithTimeout(timeout), gomail.WithTLSConfig(secure), gomail.WithTLSPolicy(gomail.TLSMandatory), gomail.WithoutNoop()}
	switch {
	case s.Plain:
		options = append(options, gomail.WithTLSPolicy(gomail.NoTLS))
	case port == cmp.Or(s.portTLS, portTLS):
		plain := dial
		dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := plain(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, secure), nil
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
