package mail

import (
	"bytes"
	"cmp"
	"errors"
	"net/mail"
	"strings"
	"time"
	"unicode"

	gomail "github.com/wneessen/go-mail"
	"golang.org/x/net/idna"
)

// An Origin says what caused an email, so that programs that receive it know whether to answer (RFC 3834).
type Origin int

// The origins.
const (
	Generated Origin = iota // a program, such as a workflow
	AutoReply               // a program, in answer to another email
	Person
)

// IDHeader marks every email, and repeats its Message-ID, which lists and sending services may replace.
const IDHeader = "X-Tradepost-ID"

// A Message is an email. No value can add a header: line breaks in the subject become spaces, and are an error in the
// other header fields.
type Message struct {
	From        string   // address with an optional name; empty: Settings.From
	ReplyTo     string   // optional
	To, Cc, Bcc []string // each like From; To must not be empty
	ID          string   // Message-ID without angle brackets; empty: random
	References  []string // IDs of the earlier messages of the thread, oldest first
	Origin      Origin
	Unsubscribe string // URL for one-click unsubscribe (RFC 8058), which also marks the email as bulk; optional
	Subject     string
	Text        string // plain text with \n line endings
	HTML        string // optional
	Attachments []Attachment
}

// An Attachment is a file that is attached to an email.
type Attachment struct {
	Name, Type string // such as "invoice.pdf" and "application/pdf"
	Data       []byte
	ContentID  string // set for an image that the HTML shows with a cid: URL (RFC 2392)
}

// Domain returns the lowercase domain of an address with an optional name, or "" if it is not valid.
func Domain(address string) string {
	a, err := mail.ParseAddress(address)
	if err != nil {
		return ""
	}
	return strings.ToLower(a.Address[strings.LastIndex(a.Address, "@")+1:])
}

// IsToken reports whether a message ID or URL can be written between angle brackets in a header.
func IsToken(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' || r == '<' || r == '>' })
}

func (msg Message) build() (*gomail.Msg, error) {
	m := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	m.SetBodyString(gomail.TypeTextPlain, msg.Text)
	if msg.HTML != "" {
		m.AddAlternativeString(gomail.TypeTextHTML, msg.HTML)
	}
	for _, f := range msg.Attachments {
		mediaType := f.Type
		if !IsToken(strings.ReplaceAll(mediaType, " ", "")) || strings.HasPrefix(mediaType, "message/") { // RFC 2046 forbids base64 for these
			mediaType = ""
		}
		contentType := gomail.ContentType(cmp.Or(mediaType, "application/octet-stream"))
		add, options := m.AttachReader, []gomail.FileOption{gomail.WithFileContentType(contentType)}
		if f.ContentID != "" && IsToken(f.ContentID) {
			add, options = m.EmbedReader, append(options, gomail.WithFileContentID("<"+f.ContentID+">"))
		}
		if err := add(f.Name, bytes.NewReader(f.Data), options...); err != nil {
			return nil, err
		}
	}
	return m, errors.Join(msg.setAddresses(m), msg.setHeaders(m))
}

// SentCopy encodes the message for its sender's folder of sent email. Unlike the recipients' copies, it has a Bcc header.
func (msg Message) SentCopy(sentAt time.Time) ([]byte, error) {
	m, err := msg.build()
	if err != nil {
		return nil, err
	}
	m.SetDateWithValue(sentAt)
	if bcc := m.GetBccString(); len(bcc) > 0 {
		m.SetGenHeader("Bcc", bcc...)
	}
	var raw bytes.Buffer
	_, err = m.WriteTo(&raw)
	return raw.Bytes(), err
}

func (msg Message) setAddresses(m *gomail.Msg) error {
	err := errors.Join(m.From(msg.From), m.To(withASCIIDomains(msg.To)...), m.Bcc(withASCIIDomains(msg.Bcc)...))
	if len(msg.To) == 0 {
		err = errors.Join(err, gomail.ErrNoRcptAddresses)
	}
	if len(msg.Cc) > 0 {
		err = errors.Join(err, m.Cc(withASCIIDomains(msg.Cc)...))
	}
	if msg.ReplyTo != "" {
		err = errors.Join(err, m.ReplyTo(msg.ReplyTo))
	}
	return err
}

// withASCIIDomains encodes international domain names (RFC 5891), which a server without SMTPUTF8 would refuse. It leaves
// invalid addresses unchanged.
func withASCIIDomains(addresses []string) (out []string) {
	for _, text := range addresses {
		if a, err := mail.ParseAddress(text); err == nil && !IsToken(a.Address) {
			start := strings.LastIndex(a.Address, "@") + 1
			if domain, err := idna.Lookup.ToASCII(a.Address[start:]); err == nil {
				a.Address = a.Address[:start] + domain
				text = a.String()
			}
		}
		out = append(out, text)
	}
	return out
}

func (msg Message) setHeaders(m *gomail.Msg) error {
	if !IsToken(msg.ID + msg.Unsubscribe + strings.Join(msg.References, "")) {
		return errors.New("a message ID or URL has characters that a header cannot hold")
	}
	m.Subject(strings.Join(strings.FieldsFunc(msg.Subject, unicode.IsControl), " "))
	if msg.ID != "" {
		m.SetMessageIDWithValue(msg.ID)
	}
	m.SetGenHeader(IDHeader, "<"+cmp.Or(msg.ID, "none")+">")
	if n := len(msg.References); n > 0 {
		m.SetGenHeader(gomail.HeaderInReplyTo, "<"+msg.References[n-1]+">")
		m.SetGenHeader(gomail.HeaderReferences, "<"+strings.Join(msg.References, "> <")+">")
	}
	switch msg.Origin {
	case Generated:
		m.SetGenHeader("Auto-Submitted", "auto-generated")
	case AutoReply:
		m.SetGenHeader("Auto-Submitted", "auto-replied")
		m.SetGenHeader(gomail.HeaderXAutoResponseSuppress, "All")
	}
	if msg.Unsubscribe != "" {
		m.SetListUnsubscribe(msg.Unsubscribe)
		m.SetListUnsubscribePost()
		m.SetGenHeader(gomail.HeaderPrecedence, "bulk")
	}
	return nil
}

// signedHeaders returns the headers that DKIM signs. RFC 8058 requires those for unsubscribing.
func (msg Message) signedHeaders() []string {
	names := []string{"From", "To", "Subject", "Date", "Message-ID", "MIME-Version", "Content-Type"}
	if len(msg.Cc) > 0 {
		names = append(names, "Cc")
	}
	if msg.ReplyTo != "" {
		names = append(names, "Reply-To")
	}
	if msg.Unsubscribe != "" {
		names = append(names, "List-Unsubscribe", "List-Unsubscribe-Post")
	}
	return names
}

// sentFrom returns msg with another sender's address. It keeps the name, and replies still go to the original sender.
func (msg Message) sentFrom(sender string) Message {
	original, originalErr := mail.ParseAddress(msg.From)
	fixed, err := mail.ParseAddress(sender)
	if msg.From = sender; err != nil || originalErr != nil {
		return msg
	}
	if msg.ReplyTo == "" && original.Address != fixed.Address {
		msg.ReplyTo = original.String()
	}
	fixed.Name = original.Name
	msg.From = fixed.String()
	return msg
}
