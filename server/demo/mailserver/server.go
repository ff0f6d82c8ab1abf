// Package mailserver is an in-memory SMTP and IMAP server for the demo, tests and benchmarks. It listens on
// loopback without TLS, and forwards nothing.
//
// Every address has an IMAP account with the folders INBOX and Sent. Mail to name+tag@ goes to name@. Over
// SMTP, three names act the same in every domain:
//
//	bounce@  accepts the message, and returns a delivery report with status 5.1.1
//	reject@  is refused with code 550
//	away@    answers with an out-of-office notice
package mailserver

import (
	"bytes"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapserver"
	"github.com/emersion/go-imap/v2/imapserver/imapmemserver"
	"github.com/emersion/go-smtp"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

const maxMessageBytes = 150 << 20

// A Server is a running mail server. It is safe for concurrent use.
type Server struct {
	SMTPAddr, IMAPAddr string // host:port
	Password           string // of every account; SMTP also works without authentication
	URL                string // of the mail catcher's page; contains the password, and ends in a slash

	closers []io.Closer
	serving sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	accounts map[string]*imapmemserver.User
	caught   []Message
}

// A Message is an email that the server has caught.
type Message struct {
	From string   // envelope sender; empty for a bounce
	To   []string // envelope recipients, including Bcc
	Raw  []byte
}

// Parse returns the content of the message.
func (m Message) Parse() *mailparse.Message { return mailparse.Parse(m.Raw) }

func (m Message) isFor(address string) bool {
	return slices.ContainsFunc(m.To, func(to string) bool { return strings.EqualFold(to, address) })
}

// Start starts a server on free ports. The caller must close it. The mail catcher's page suggests the given
// addresses as recipients.
func Start(suggested ...string) (*Server, error) {
	s := &Server{Password: rand.Text(), accounts: map[string]*imapmemserver.User{}}
	quiet := log.New(io.Discard, "", 0) // clients that disconnect are not worth a message
	smtpServer := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &smtpSession{server: s}, nil }))
	smtpServer.Domain, smtpServer.MaxMessageBytes, smtpServer.ErrorLog = "localhost", maxMessageBytes, quiet
	smtpServer.AllowInsecureAuth, smtpServer.EnableSMTPUTF8 = true, true
	imapServer := imapserver.New(&imapserver.Options{InsecureAuth: true, Logger: quiet,
		Caps: imap.CapSet{imap.CapIMAP4rev1: {}, imap.CapMove: {}, imap.CapUIDPlus: {}},
		NewSession: func(*imapserver.Conn) (imapserver.Session, *imapserver.GreetingData, error) {
			return &imapSession{server: s}, nil, nil
		}})
	var httpAddr string
	err := errors.Join(s.serve(smtpServer, &s.SMTPAddr), s.serve(imapServer, &s.IMAPAddr),
		s.serve(&http.Server{Handler: newCatcher(s, suggested), ReadHeaderTimeout: time.Minute}, &httpAddr))
	if err != nil {
		s.Close()
		return nil, err
	}
	s.URL = "http://" + httpAddr + "/" + s.Password + "/"
	return s, nil
}

type protocolServer interface {
	Serve(net.Listener) error
	io.Closer
}

func (s *Server) serve(server protocolServer, addr *string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	*addr = l.Addr().String()
	s.closers = append(s.closers, l, server) // the server knows its listener only once Serve runs
	s.serving.Go(func() { _ = server.Serve(l) })
	return nil
}

// Close stops the server and closes its connections.
func (s *Server) Close() {
	for _, c := range s.closers {
		_ = c.Close() // fails only for a listener that is already closed
	}
	s.serving.Wait()
}

// Connection returns the settings that connect any mailbox to this server.
func (s *Server) Connection() api.MailConnection {
	return api.MailConnection{IMAP: s.IMAPAddr, Plain: true, Password: s.Password}
}

// Account returns the IMAP account of an address. Deleting a folder and creating it again changes its
// UIDVALIDITY.
func (s *Server) Account(address string) *imapmemserver.User {
	name, domain := splitAddress(address)
	address = name + "@" + domain
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accounts[address] == nil {
		account := imapmemserver.NewUser(address, s.Password)
		_, _ = account.Create("INBOX", nil), account.Create("Sent", nil) // fails only for an existing folder
		s.accounts[address] = account
	}
	return s.accounts[address]
}

// Deliver puts a message in the inbox of an address, byte for byte. It does not count as caught.
func (s *Server) Deliver(address string, raw []byte) error { return s.Append(address, "INBOX", raw) }

// Append is like Deliver for any folder. It fails if the folder does not exist.
func (s *Server) Append(address, folder string, raw []byte) error {
	_, err := s.Account(address).Append(folder, bytes.NewReader(raw), &imap.AppendOptions{})
	return err
}

// Caught returns the messages that arrived by SMTP or [Server.Send], and the automatic answers to them, oldest
// first.
func (s *Server) Caught() []Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.caught)
}

// CaughtFor is like Caught for one envelope recipient.
func (s *Server) CaughtFor(address string) []Message {
	return slices.DeleteFunc(s.Caught(), func(m Message) bool { return !m.isFor(address) })
}

// accept catches a message, delivers it, and sends the automatic answers.
func (s *Server) accept(m Message) error {
	s.mu.Lock()
	s.caught = append(s.caught, m)
	s.mu.Unlock()
	var errs []error
	for _, to := range m.To {
		errs = append(errs, s.Deliver(to, m.Raw))
		if name, _ := splitAddress(to); m.From != "" && responders[name] != nil {
			errs = append(errs, s.answer(m, to, responders[name]))
		}
	}
	return errors.Join(errs...)
}

func (s *Server) isPassword(text string) bool {
	return subtle.ConstantTimeCompare([]byte(text), []byte(s.Password)) == 1
}

// splitAddress returns the parts of an address in lowercase, without a +tag.
func splitAddress(address string) (name, domain string) {
	name, domain, _ = strings.Cut(strings.ToLower(address), "@")
	name, _, _ = strings.Cut(name, "+")
	return name, domain
}
