// Package mailfetch reads a mailbox by IMAP. It can add or remove a sent message, and changes nothing else. The
// server is not trusted: each command has a time limit and a size limit, and the memory of a session is bounded.
package mailfetch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapclient"

	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	implicitTLSPort = "993"
	commandTimeout  = 5 * time.Minute
	// maxCommandBytes limits the responses to a command other than FETCH. It allows about 50,000 folders.
	maxCommandBytes = 4 << 20
	// maxFetchBytes allows a listing of about 1.5 million messages, or a message that is far larger than announced.
	maxFetchBytes = 160 << 20
	// maxListed is the number of entries that List returns at once.
	maxListed = 10_000
	// MaxMessageBytes is how much of a message Fetch can return: 50 MiB in base64, and some text.
	MaxMessageBytes = 72 << 20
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
	conn    *filter
	abort   context.CancelFunc
	changed chan struct{} // the open folder has a new message
}

// limit applies the limits to a command until the returned function is called.
func (s *Session) limit() (done func() bool) {
	s.conn.allow(allowance{bytes: maxCommandBytes})
	return time.AfterFunc(commandTimeout, s.abort).Stop
}

// fetch calls each for the responses to a FETCH command, and keeps at most contentBytes of their messages.
func (s *Session) fetch(uids imap.UIDSet, options *imap.FetchOptions, contentBytes int64, each func(fetched)) error {
	defer s.limit()()
	s.conn.allow(allowance{bytes: maxFetchBytes, content: contentBytes, onFetch: each})
	defer s.conn.allow(allowance{bytes: maxCommandBytes})
	return s.client.Fetch(uids, options).Close()
}

// Dial connects through package egress and signs in. The session lasts until it is closed or ctx ends.
func Dial(ctx context.Context, server Server, login mail.Login) (*Session, error) {
	conn, err := egress.Dialer(server.AllowedNetworks).DialContext(ctx, "tcp", server.Address)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the IMAP server: %w", err)
	}
	ctx, abort := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { conn.Close() })
	s := &Session{conn: newFilter(conn), abort: abort, changed: make(chan struct{}, 1)}
	defer s.limit()()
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

func (s *Session) start(server Server) error {
	if !server.Plain {
		if err := s.startTLS(server); err != nil {
			return fmt.Errorf("cannot start TLS with the IMAP server: %w", err)
		}
	}
	notify := func(*imapclient.UnilateralDataMailbox) {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
	s.client = imapclient.New(s.conn, &imapclient.Options{UnilateralDataHandler: &imapclient.UnilateralDataHandler{Mailbox: notify}})
	return s.client.WaitGreeting()
}

// startTLS puts TLS below the filter, and discards any plaintext that is left. go-imap would put it above.
func (s *Session) startTLS(server Server) error {
	host, port, _ := net.SplitHostPort(server.Address) // it was dialed
	secure := tls.Client(s.conn.Conn, &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: server.RootCAs})
	plain := s.conn
	if s.conn = newFilter(secure); port != implicitTLSPort {
		if err := requestTLS(plain); err != nil {
			return err
		}
		s.conn.pending = []byte("* OK\r\n") // the server does not repeat its greeting
	}
	return secure.Handshake()
}

// requestTLS reads the greeting, and runs the STARTTLS command.
func requestTLS(conn *filter) error {
	expectOK := func(tag string) error {
		for {
			line, err := conn.next()
			if err != nil {
				return err
			}
			if status, ok := bytes.CutPrefix(bytes.ToUpper(line), []byte(tag+" ")); ok {
				if !bytes.HasPrefix(status, []byte("OK")) {
					return fmt.Errorf("it answered %.200q", bytes.TrimSpace(line))
				}
				return nil
			}
		}
	}
	if err := expectOK("*"); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "T0 STARTTLS\r\n"); err != nil {
		return err
	}
	return expectOK("T0")
}

// ErrLoginRefused means that the server does not accept the credentials.
var ErrLoginRefused = errors.New("the IMAP server refused the sign-in")

// temporaryCodes say that a refusal is not about the credentials (RFC 5530).
var temporaryCodes = []imap.ResponseCode{
	imap.ResponseCodeUnavailable, imap.ResponseCodeLimit, imap.ResponseCodeInUse, imap.ResponseCodeServerBug,
}

func (s *Session) signIn(login mail.Login) (err error) {
	if login.AccessToken != "" {
		err = s.client.Authenticate(xoauth2(login))
	} else {
		err = s.client.Login(login.User, login.Password).Wait()
	}
	if refused, ok := errors.AsType[*imap.Error](err); ok {
		if slices.Contains(temporaryCodes, refused.Code) {
			return fmt.Errorf("the IMAP server accepts no sign-in now (%s)", refused.Text)
		}
		return fmt.Errorf("%w (%s); check the user name and the credentials", ErrLoginRefused, refused.Text)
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
		<-s.client.Closed()
	}
}

// A Folder holds messages.
type Folder struct {
	Name string
	Sent bool // it holds sent email
	Junk bool // it holds spam, and was not requested by name
}

// junkNames identify the folder of spam at a server without RFC 6154.
var junkNames = []string{"junk", "junk email", "junk e-mail", "spam", "inbox.junk", "inbox.spam", "inbox/junk", "inbox/spam"}

// Folders returns the folders with the given names, or an error if one does not exist. Without names, it returns the
// inbox and then up to five folders of sent email or spam.
func (s *Session) Folders(names []string) (found []Folder, err error) {
	defer s.limit()()
	all, list := []Folder{{Name: "INBOX"}}, s.client.List("", "*", nil)
	for f := list.Next(); f != nil; f = list.Next() {
		if slices.Contains(f.Attrs, imap.MailboxAttrNoSelect) || len(f.Mailbox) > 255 {
			continue
		}
		sent := sentRank(f) > 0
		junk := slices.Contains(f.Attrs, imap.MailboxAttrJunk) || slices.Contains(junkNames, strings.ToLower(f.Mailbox))
		matches := func(name string) bool { return strings.EqualFold(name, f.Mailbox) }
		wanted := slices.ContainsFunc(names, matches) || len(names) == 0 && (sent || junk) && len(all) <= 5
		if wanted && !slices.ContainsFunc(all, func(f Folder) bool { return matches(f.Name) }) {
			all = append(all, Folder{Name: f.Mailbox, Sent: sent, Junk: junk && len(names) == 0})
		}
	}
	if err := list.Close(); err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return all, nil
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
	defer s.limit()()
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

// A Listing describes the next messages of a folder.
type Listing struct {
	Entries []Entry // the first 10,000, in order
	More    int     // the number of further messages
	Last    uint32  // the UID after which the next listing starts
	Highest uint32  // the UID of the last of all messages
	Earlier int     // the number of messages up to Highest that are too old
}

// List lists the messages after a UID, except drafts and those that arrived before since. The folder must not be empty.
func (s *Session) List(after uint32, since time.Time) (Listing, error) {
	return s.list(after, 0, since)
}

// Find is like List for one UID, which must not be 0. It returns at most one entry.
func (s *Session) Find(uid uint32, since time.Time) ([]Entry, error) {
	l, err := s.list(uid-1, uid, since)
	return slices.DeleteFunc(l.Entries, func(e Entry) bool { return e.UID != uid }), err
}

// list has no upper limit if last is 0.
func (s *Session) list(after, last uint32, since time.Time) (Listing, error) {
	l := Listing{Last: after}
	keepFirst := func() {
		slices.SortStableFunc(l.Entries, func(a, b Entry) int { return cmp.Compare(a.UID, b.UID) })
		l.Entries = slices.CompactFunc(l.Entries, func(a, b Entry) bool { return a.UID == b.UID })
		n := min(len(l.Entries), maxListed)
		l.Entries, l.More = l.Entries[:n], l.More+len(l.Entries)-n
	}
	options := &imap.FetchOptions{UID: true, RFC822Size: true, InternalDate: true, Flags: true}
	err := s.fetch(imap.UIDSet{{Start: imap.UID(after + 1), Stop: imap.UID(last)}}, options, 0, func(m fetched) {
		if m.UID <= after || m.draft { // n:* always includes the last message
			return
		}
		if l.Last = max(l.Last, m.UID); m.Arrived.Before(since) && !m.Arrived.IsZero() {
			l.Earlier++
			return
		}
		if l.Entries = append(l.Entries, m.Entry); len(l.Entries) == 2*maxListed {
			keepFirst()
		}
	})
	l.Highest = l.Last
	if keepFirst(); l.More > 0 {
		l.Last = l.Entries[maxListed-1].UID
	}
	return l, err
}

// Content is a message, or its start.
type Content struct {
	Raw       []byte
	Truncated bool // it did not fit in the limit that was given to Fetch
}

// Fetch returns the messages in the order of entries, with at most maxBytes in all. It fails if one is missing, so that
// a fault of the server is not mistaken for a deletion. A message that the server cannot read is empty.
func (s *Session) Fetch(entries []Entry, maxBytes int64) ([]*Content, error) {
	var uids imap.UIDSet
	section := &imap.FetchItemBodySection{Peek: true}
	for _, e := range entries {
		if uids.AddNum(imap.UID(e.UID)); e.Size > MaxMessageBytes {
			section.Partial = &imap.SectionPartial{Size: MaxMessageBytes}
		}
	}
	contents := make([]*Content, len(entries))
	options := &imap.FetchOptions{UID: true, BodySection: []*imap.FetchItemBodySection{section}}
	err := s.fetch(uids, options, maxBytes, func(m fetched) {
		if i := slices.IndexFunc(entries, func(e Entry) bool { return e.UID == m.UID }); i >= 0 {
			contents[i] = cmp.Or(contents[i], m.content)
		}
	})
	if err != nil {
		return nil, err
	}
	if i := slices.Index(contents, nil); i >= 0 {
		const format = "the IMAP server did not return the message that arrived at %s; if this persists, move it to another folder"
		return nil, fmt.Errorf(format, entries[i].Arrived.Format(time.RFC3339))
	}
	return contents, nil
}

// Wait returns when the server reports a new message (RFC 2177), the session ends, wake has a value, or the timeout of
// at most a few minutes has passed.
func (s *Session) Wait(timeout time.Duration, wake <-chan struct{}) (err error) {
	defer s.limit()()
	var idle *imapclient.IdleCommand
	if s.client.Caps().Has(imap.CapIdle) {
		if idle, err = s.client.Idle(); err != nil {
			return err
		}
	}
	select {
	case <-s.changed:
	case <-wake:
	case <-s.client.Closed():
	case <-time.After(timeout):
	}
	if idle == nil {
		return nil
	}
	return cmp.Or(idle.Close(), idle.Wait())
}
