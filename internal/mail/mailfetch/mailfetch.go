// Package mailfetch reads a mailbox by IMAP. It changes nothing on the server, not even the flags of a message. The
// server is not trusted: each command has a time limit and a size limit.
package mailfetch

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapclient"

	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	implicitTLSPort = "993"
	commandTimeout  = 5 * time.Minute
	// maxResponseBytes limits a response, not counting the messages that were asked for. It allows a listing of about
	// 700,000 messages.
	maxResponseBytes = 64 << 20
	// MaxMessageBytes is how much of a message Fetch returns: 100 MiB in base64, and some text.
	MaxMessageBytes = 150 << 20
)

// A Server is an IMAP server.
type Server struct {
	Address         string // host:port; port 993 uses TLS, and other ports STARTTLS
	Plain           bool   // disables TLS
	AllowedNetworks []netip.Prefix
	RootCAs         *x509.CertPool // nil means the system roots
}

// A Session is an authenticated connection. It is not safe for concurrent use. After an error, close it.
type Session struct {
	client  *imapclient.Client
	conn    *limitedConn
	abort   context.CancelFunc
	changed chan struct{} // the open folder has a new message
}

type limitedConn struct {
	net.Conn
	remaining atomic.Int64
}

func (c *limitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.remaining.Add(-int64(n)) < 0 {
		return 0, errors.New("the server's response is too large")
	}
	return n, err
}

// limit applies the limits to a command until the returned function is called.
func (s *Session) limit(messageBytes int64) (done func() bool) {
	s.conn.remaining.Store(maxResponseBytes + messageBytes)
	return time.AfterFunc(commandTimeout, s.abort).Stop
}

// Dial connects through package egress and signs in. The session lasts until it is closed or ctx ends.
func Dial(ctx context.Context, server Server, login mail.Login) (*Session, error) {
	conn, err := egress.Dialer(server.AllowedNetworks).DialContext(ctx, "tcp", server.Address)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the IMAP server: %w", err)
	}
	ctx, abort := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { conn.Close() })
	s := &Session{conn: &limitedConn{Conn: conn}, abort: abort, changed: make(chan struct{}, 1)}
	defer s.limit(0)()
	if err = s.start(server); err == nil {
		err = s.signIn(login)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("the IMAP server did not answer in time; check its port")
		}
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Session) start(server Server) (err error) {
	host, port, _ := net.SplitHostPort(server.Address) // it was dialed
	options := &imapclient.Options{TLSConfig: &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: server.RootCAs},
		UnilateralDataHandler: &imapclient.UnilateralDataHandler{Mailbox: func(*imapclient.UnilateralDataMailbox) {
			select {
			case s.changed <- struct{}{}:
			default:
			}
		}}}
	switch {
	case server.Plain:
		s.client = imapclient.New(s.conn, options)
	case port == implicitTLSPort:
		s.client = imapclient.New(tls.Client(s.conn, options.TLSConfig), options)
	default:
		if s.client, err = imapclient.NewStartTLS(s.conn, options); err != nil {
			return fmt.Errorf("cannot start TLS with the IMAP server: %w", err)
		}
	}
	return s.client.WaitGreeting()
}

func (s *Session) signIn(login mail.Login) (err error) {
	if login.AccessToken != "" {
		err = s.client.Authenticate(xoauth2(login))
	} else {
		err = s.client.Login(login.User, login.Password).Wait()
	}
	if refused, ok := errors.AsType[*imap.Error](err); ok {
		return fmt.Errorf("the IMAP server refused the sign-in (%s); check the user name and the credentials", refused.Text)
	}
	return err
}

// xoauth2 is the SASL mechanism of https://developers.google.com/workspace/gmail/imap/xoauth2-protocol.
type xoauth2 mail.Login

func (x xoauth2) Start() (string, []byte, error) {
	return "XOAUTH2", []byte("user=" + x.User + "\x01auth=Bearer " + x.AccessToken + "\x01\x01"), nil
}

// Next answers the challenge that reports a failure. The answer is that of RFC 7628, because go-imap encodes an empty
// one as "=", and Dovecot then reports invalid base64 instead of the cause.
func (xoauth2) Next([]byte) ([]byte, error) { return []byte{1}, nil }

// Close ends the session and waits for its goroutine.
func (s *Session) Close() {
	if s.abort(); s.client != nil {
		s.client.Close()
	}
}

// A Folder holds messages.
type Folder struct {
	Name string
	Sent bool // it holds sent email
}

// sentNames identify the folder of sent email at a server without RFC 6154.
var sentNames = []string{"sent", "sent items", "sent messages", "inbox.sent", "inbox/sent"}

// Folders returns the folders with the given names, or an error if one does not exist. Without names, it returns the
// inbox and then up to three folders of sent email.
func (s *Session) Folders(names []string) (found []Folder, err error) {
	defer s.limit(0)()
	list, err := s.client.List("", "*", nil).Collect()
	if err != nil {
		return nil, err
	}
	all := []Folder{{Name: "INBOX"}}
	for _, f := range list {
		if !slices.Contains(f.Attrs, imap.MailboxAttrNoSelect) && len(f.Mailbox) <= 255 {
			all = append(all, Folder{f.Mailbox, slices.Contains(f.Attrs, imap.MailboxAttrSent) || slices.Contains(sentNames, strings.ToLower(f.Mailbox))})
		}
	}
	if len(names) == 0 {
		sent := slices.DeleteFunc(all[1:], func(f Folder) bool { return !f.Sent })
		return all[:1+min(len(sent), 3)], nil
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(f Folder) bool { return strings.EqualFold(f.Name, name) })
		if i < 0 {
			return nil, fmt.Errorf("the IMAP server has no folder %q", name)
		}
		found = append(found, all[i])
	}
	return found, nil
}

// A Status changes when a folder gets a message.
type Status struct {
	UIDValidity uint32 // if it changes, all earlier UIDs are meaningless
	UIDNext     uint32 // 0 if the server does not say
	Messages    uint32
}

// Open selects the folder for List, Fetch and Wait.
func (s *Session) Open(f Folder) (Status, error) {
	defer s.limit(0)()
	data, err := s.client.Select(f.Name, &imap.SelectOptions{ReadOnly: true}).Wait()
	if err != nil {
		return Status{}, fmt.Errorf("cannot open the folder %q: %w", f.Name, err)
	}
	return Status{data.UIDValidity, uint32(data.UIDNext), data.NumMessages}, nil
}

// An Entry describes a message of a folder.
type Entry struct {
	UID     uint32
	Size    int64 // bytes, as estimated by the server
	Arrived time.Time
}

// List returns the messages after a UID, in order, except drafts. The folder must not be empty.
func (s *Session) List(after uint32) (entries []Entry, err error) {
	defer s.limit(0)()
	cmd := s.client.Fetch(imap.UIDSet{{Start: imap.UID(after + 1)}}, &imap.FetchOptions{UID: true, RFC822Size: true, InternalDate: true, Flags: true})
	for data := cmd.Next(); data != nil; data = cmd.Next() {
		m, err := data.Collect()
		if err != nil {
			return nil, errors.Join(err, cmd.Close())
		}
		if uint32(m.UID) > after && !slices.Contains(m.Flags, imap.FlagDraft) { // n:* always includes the last message
			entries = append(entries, Entry{uint32(m.UID), m.RFC822Size, m.InternalDate})
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.UID, b.UID) })
	return entries, cmd.Close()
}

// Fetch returns the first MaxMessageBytes of each message, in the order of entries. It fails if one is missing, so that
// a fault of the server is not mistaken for a deletion. A message that the server cannot read is empty.
func (s *Session) Fetch(entries []Entry) ([][]byte, error) {
	var uids imap.UIDSet
	var size int64
	section := &imap.FetchItemBodySection{Peek: true}
	for _, e := range entries {
		uids.AddNum(imap.UID(e.UID))
		if size += min(e.Size, MaxMessageBytes); e.Size > MaxMessageBytes {
			section.Partial = &imap.SectionPartial{Size: MaxMessageBytes}
		}
	}
	defer s.limit(size)()
	messages, err := s.client.Fetch(uids, &imap.FetchOptions{UID: true, BodySection: []*imap.FetchItemBodySection{section}}).Collect()
	if err != nil {
		return nil, err
	}
	contents := make([][]byte, len(entries))
	for i, e := range entries {
		j := slices.IndexFunc(messages, func(m *imapclient.FetchMessageBuffer) bool { return uint32(m.UID) == e.UID && len(m.BodySection) > 0 })
		if j < 0 {
			return nil, fmt.Errorf("the IMAP server did not return the message that arrived at %s; if this persists, move it to another folder", e.Arrived.Format(time.RFC3339))
		}
		contents[i] = messages[j].BodySection[0].Bytes
	}
	return contents, nil
}

// Wait returns when the server reports a new message (RFC 2177), the session ends, or the timeout of at most a few
// minutes has passed.
func (s *Session) Wait(timeout time.Duration) (err error) {
	defer s.limit(0)()
	var idle *imapclient.IdleCommand
	if s.client.Caps().Has(imap.CapIdle) {
		if idle, err = s.client.Idle(); err != nil {
			return err
		}
	}
	select {
	case <-s.changed:
	case <-s.client.Closed():
	case <-time.After(timeout):
	}
	if idle == nil {
		return nil
	}
	return cmp.Or(idle.Close(), idle.Wait())
}
