// Package mail composes emails and sends them through an SMTP server.
//
// The templates are in the templates directory, one file per kind and language. A [Sender] connects over TLS
// through package egress. It has no queue: a failure is returned to the caller immediately.
package mail

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/emersion/go-msgauth/dkim"
	gomail "github.com/wneessen/go-mail"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

// Error codes.
const (
	CodeUnavailable crm.Code = "mail_unavailable" // no mail server is accepting the email right now
	CodeRefused     crm.Code = "mail_refused"     // the mail server rejected the email
)

const (
	connectTimeout = 20 * time.Second // includes TLS and authentication
	// messageTimeout is long, because giving up while a server scans an email leaves its outcome unknown.
	messageTimeout = 3 * time.Minute
	quitTimeout    = 2 * time.Second
)

// maxReplyBytes limits what a server may send while connecting, including its certificates, and for each email.
const maxReplyBytes = 256 << 10

var errReplyTooLarge = errors.New("the mail server's reply is too large")

// A limitedConn fails once it has read maxReplyBytes. go-mail reads a reply of any length.
type limitedConn struct {
	net.Conn
	read *atomic.Int64
}

func (c limitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.read.Add(int64(n)) > maxReplyBytes {
		c.Close()
		return 0, errReplyTooLarge
	}
	return n, err
}

// implicitTLSPort is the port on which TLS starts with the first byte. Other ports use STARTTLS.
const implicitTLSPort = 465

// A Sender sends emails through one SMTP server. It is safe for concurrent use.
type Sender struct {
	Settings
	Login           Login          // applies if Settings has no user; optional
	DKIMKey         crypto.Signer  // applies if Settings has no key file; optional
	FixedFrom       bool           // sends all email from the sender address, with any other sender in Reply-To
	AllowedNetworks []netip.Prefix // private networks that may be contacted, such as the server's
	RootCAs         *x509.CertPool // trusted CAs for the server; nil means the system roots

	implicitTLSPort int // overrides the default of 465, for tests
}

// Send delivers one email on a connection of its own. It returns the errors of [Dial] and [Conn.Send].
func Send(ctx context.Context, s *Sender, msg Message) error {
	c, err := Dial(ctx, s)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Send(msg)
}

// A Conn is an authenticated SMTP session. It is not safe for concurrent use.
type Conn struct {
	sender  *Sender
	client  *gomail.Client
	dkimKey crypto.Signer // nil without DKIM
	abort   func()        // closes the socket
	read    atomic.Int64  // bytes since the last email began
}

// Dial opens a session, which lasts until it is closed or ctx ends. The error has code [CodeUnavailable], or
// [egress.CodeRefused] if the server's address is not allowed.
func Dial(ctx context.Context, s *Sender) (*Conn, error) {
	ctx, abort := context.WithCancel(ctx)
	defer time.AfterFunc(connectTimeout, abort).Stop()
	c := &Conn{sender: s, abort: abort}
	var err error
	if c.dkimKey, err = s.dkimKey(); err == nil {
		c.client, err = s.connect(ctx, &c.read)
	}
	if err != nil {
		_, isNetwork := errors.AsType[*net.OpError](err)
		isSilent := c.read.Load() == 0 && (isNetwork || errors.Is(err, io.EOF) || ctx.Err() != nil)
		if ctx.Err() != nil {
			err = errors.New("the mail server did not answer in time")
		} else if c.read.Load() > maxReplyBytes { // go-mail takes the start of a line for a reply
			err = errReplyTooLarge
		}
		if isSilent {
			err = unreachableError{err}
		}
		abort()
		return nil, s.unavailable(err)
	}
	return c, nil
}

// Send delivers an email to all of its recipients, or to none. The error has code crm.CodeInvalid for a malformed
// message, and [CodeRefused] if the server rejects it. Otherwise it has [CodeUnavailable]: close the session, and
// check [MayBeDelivered] before a retry.
func (c *Conn) Send(msg Message) error {
	if msg.From = cmp.Or(msg.From, c.sender.From); c.sender.FixedFrom {
		msg = msg.sentFrom(c.sender.From)
	}
	m, err := msg.build()
	if err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: "send mail", Item: strings.Join(msg.To, ", "), Message: "invalid email address or header", Err: err}
	}
	if domain := Domain(c.sender.From); c.dkimKey != nil && strings.HasSuffix("."+Domain(msg.From), "."+domain) {
		if err := sign(m, dkim.SignOptions{Domain: domain, Selector: c.sender.DKIM.Selector, Signer: c.dkimKey, HeaderKeys: msg.signedHeaders()}); err != nil {
			return c.sender.unavailable(err)
		}
	}
	c.read.Store(0)
	if err = c.client.Send(m); err == nil || m.IsDelivered() { // an error after the server has accepted the email does not matter
		return nil
	}
	if sendErr, ok := errors.AsType[*gomail.SendError](err); ok && !sendErr.IsTemp() && sendErr.ErrorCode() >= 500 && !saysRateLimit(err.Error()) {
		reason := "the mail server rejected the email: " + oneLine(err)
		return &crm.Error{Code: CodeRefused, Op: "send mail", Item: strings.Join(msg.To, ", "), Message: reason, Err: err}
	}
	return c.sender.unavailable(err)
}

// sign adds a DKIM signature to a message, which must not change afterward. The signer of go-mail 0.8 is not usable: it
// folds a long list of headers after signing it, which makes the signature invalid.
func sign(m *gomail.Msg, options dkim.SignOptions) error {
	options.HeaderCanonicalization, options.BodyCanonicalization = dkim.CanonicalizationRelaxed, dkim.CanonicalizationRelaxed
	var raw bytes.Buffer
	if _, err := m.WriteTo(&raw); err != nil { // also fixes the date, the ID and the MIME boundaries
		return err
	}
	signer, err := dkim.NewSigner(&options)
	if err != nil {
		return err
	}
	_, err = raw.WriteTo(signer)
	if err = errors.Join(err, signer.Close()); err != nil {
		return err
	}
	name, value, _ := strings.Cut(signer.Signature(), ":")
	m.SetGenHeaderPreformatted(gomail.Header(name), strings.TrimSpace(value))
	return nil
}

// Close ends the session.
func (c *Conn) Close() {
	defer c.abort()
	defer time.AfterFunc(quitTimeout, c.abort).Stop()
	_ = c.client.Close() // every email already has its answer
}

func (s *Sender) unavailable(err error) error {
	if crmErr, ok := errors.AsType[*crm.Error](err); ok {
		return crmErr
	}
	if saysRateLimit(err.Error()) {
		return &crm.Error{Code: CodeUnavailable, Op: "send mail", Item: s.Server, Message: RateLimitNote + ": " + oneLine(err), Err: rateLimitError{err}}
	}
	return &crm.Error{Code: CodeUnavailable, Op: "send mail", Item: s.Server, Message: "the email was not sent: " + oneLine(err), Err: err}
}

// MayBeDelivered reports whether the server may have accepted an email although Send returned err, because its answer to
// the content was lost.
func MayBeDelivered(err error) bool {
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	return ok && sendErr.ErrorCode() == 0 && (sendErr.Reason == gomail.ErrSMTPDataClose || sendErr.Reason == gomail.ErrWriteContent)
}

// oneLine returns the start of the error message on a single line.
func oneLine(err error) string {
	text, _, _ := strings.Cut(err.Error(), ", affected message ID")
	if sendErr, ok := errors.AsType[*gomail.SendError](err); ok { // the library's name for the step means nothing to a user
		text = strings.Replace(text, sendErr.Reason.String()+": ", "", 1)
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%.2000s", text)), " ")
}

// ParseDKIMKey parses an RSA or Ed25519 private key in PEM format.
func ParseDKIMKey(pem []byte) (crypto.Signer, error) { return gomail.PrivKeyFromPEM(pem) }

func (s *Sender) dkimKey() (key crypto.Signer, err error) {
	if s.DKIM.KeyFile == "" {
		return s.DKIMKey, nil
	}
	pem, err := os.ReadFile(s.DKIM.KeyFile)
	if err == nil {
		key, err = ParseDKIMKey(pem)
	}
	if err != nil {
		return nil, fmt.Errorf("read the DKIM key: %w", err)
	}
	return key, nil
}

// connect returns a client whose socket is closed when ctx ends.
func (s *Sender) connect(ctx context.Context, read *atomic.Int64) (*gomail.Client, error) {
	host, portText, err := net.SplitHostPort(s.Server)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, err
	}
	tlsConfig := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: s.RootCAs}
	implicitTLS := !s.Plain && port == cmp.Or(s.implicitTLSPort, implicitTLSPort)
	dial := func(context.Context, string, string) (net.Conn, error) {
		conn, err := egress.Dialer(s.AllowedNetworks).DialContext(ctx, "tcp", s.Server)
		if err != nil {
			return nil, err
		}
		conn = limitedConn{conn, read}
		context.AfterFunc(ctx, func() { conn.Close() })
		if implicitTLS {
			return tls.Client(conn, tlsConfig), nil
		}
		return conn, nil
	}
	options := []gomail.Option{
		gomail.WithDialContextFunc(dial),
		gomail.WithTimeout(messageTimeout),
		gomail.WithTLSConfig(tlsConfig),
		gomail.WithTLSPolicy(gomail.TLSMandatory),
		gomail.WithoutNoop(),
	}
	switch {
	case s.Plain:
		options = append(options, gomail.WithTLSPolicy(gomail.NoTLS))
	case implicitTLS:
		options = append(options, gomail.WithSSL())
	}
	switch login, err := s.login(); {
	case err != nil:
		return nil, err
	case login.AccessToken != "":
		options = append(options, gomail.WithSMTPAuth(gomail.SMTPAuthXOAUTH2), gomail.WithUsername(login.User), gomail.WithPassword(login.AccessToken))
	case login.User != "":
		mechanisms := gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin)
		options = append(options, mechanisms, gomail.WithUsername(login.User), gomail.WithPassword(login.Password))
	}
	client, err := gomail.NewClient(host, options...)
	if err != nil {
		return nil, err
	}
	return client, client.DialWithContext(ctx)
}
