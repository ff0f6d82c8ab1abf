package mailserver

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	netmail "net/mail"
	"strings"
	"time"

	"github.com/jhillyerd/enmime/v2"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A Draft is an email as a customer would write it in a mail client.
type Draft struct {
	From, To    string // one address each, with an optional name
	Subject     string
	Text, HTML  string    // HTML is optional
	Date        time.Time // zero: now
	References  []string  // message IDs, oldest first
	AutoReply   bool
	Attachments []mail.Attachment
}

// Reply returns the first recipient's answer, which quotes m below text.
func (m Message) Reply(text string) Draft {
	p := m.Parse()
	var from netmail.Address
	if len(m.To) > 0 {
		from.Address = m.To[0]
	}
	for _, a := range p.To {
		if a.Address == from.Address {
			from = a
		}
	}
	return Draft{
		From: formatAddress(from), To: formatAddress(cmp.Or(p.ReplyTo, p.From)),
		Subject: "Re: " + strings.TrimPrefix(p.Subject, "Re: "), References: append(p.References, p.ID),
		Text: fmt.Sprintf("%s\n\nOn %s, %s wrote:\n> %s\n", text, p.Date.Format("Jan 2, 2006"),
			cmp.Or(p.From.Name, p.From.Address), strings.ReplaceAll(p.Text, "\n", "\n> ")),
	}
}

// formatAddress is like Address.String, but keeps a name readable where it can.
func formatAddress(a netmail.Address) string {
	switch {
	case a.Name == "":
		return a.Address
	case strings.ContainsAny(a.Name, `()<>[]:;@\,"`):
		return a.String()
	}
	return a.Name + " <" + a.Address + ">"
}

// Send handles a draft like a message that arrived by SMTP, and puts a copy in the sender's Sent folder.
func (s *Server) Send(d Draft) (Message, error) {
	m, err := d.Encode()
	if err == nil {
		err = s.Append(m.From, "Sent", m.Raw)
	}
	if err != nil {
		return m, err
	}
	return m, s.accept(m)
}

// Encode returns the draft as a message with a new Message-ID. It fails if an address is invalid.
func (d Draft) Encode() (Message, error) {
	from, err := netmail.ParseAddress(d.From)
	if err != nil {
		return Message{}, fmt.Errorf("invalid sender %q: %w", d.From, err)
	}
	to, err := netmail.ParseAddress(d.To)
	if err != nil {
		return Message{}, fmt.Errorf("invalid recipient %q: %w", d.To, err)
	}
	b := enmime.Builder().From(from.Name, from.Address).To(to.Name, to.Address).Subject(d.Subject).Date(d.Date).
		Header("Message-ID", "<"+rand.Text()+"@mail.example>").Text([]byte(d.Text))
	if d.HTML != "" {
		b = b.HTML([]byte(d.HTML))
	}
	if n := len(d.References); n > 0 {
		b = b.Header("In-Reply-To", "<"+d.References[n-1]+">").Header("References", "<"+strings.Join(d.References, "> <")+">")
	}
	if d.AutoReply {
		b = b.Header("Auto-Submitted", "auto-replied")
	}
	for _, a := range d.Attachments {
		b = b.AddAttachment(a.Data, a.Type, a.Name)
	}
	root, err := b.Build()
	if err != nil {
		return Message{}, err
	}
	if len(d.Attachments) > 0 && d.Attachments[0].Type == statusType {
		root.ContentType, root.ContentTypeParams["report-type"] = "multipart/report", "delivery-status"
	}
	var raw bytes.Buffer
	err = root.Encode(&raw)
	return Message{From: from.Address, To: []string{to.Address}, Raw: raw.Bytes()}, err
}

const statusType = "message/delivery-status"

// A responder writes a recipient's automatic answer to a message.
type responder func(m Message, recipient string) Draft

var responders = map[string]responder{"bounce": Message.Bounce, "away": Message.OutOfOffice}

// Bounce returns an RFC 3464 report that says that a recipient of m does not exist.
func (m Message) Bounce(recipient string) Draft {
	header, _, _ := bytes.Cut(m.Raw, []byte("\r\n\r\n"))
	return Draft{
		From: "Mail Delivery System <mailer-daemon@mail.example>", To: m.From, Subject: "Undelivered mail returned to sender", AutoReply: true,
		Text: "Your message could not be delivered to " + recipient + ", because the address does not exist.\n",
		Attachments: []mail.Attachment{
			{Name: "status.txt", Type: statusType, Data: []byte("Reporting-MTA: dns; mail.example\r\n\r\nFinal-Recipient: rfc822; " + recipient +
				"\r\nAction: failed\r\nStatus: 5.1.1\r\nDiagnostic-Code: smtp; 550 5.1.1 User unknown\r\n")},
			{Name: "headers.txt", Type: "text/rfc822-headers", Data: header},
		},
	}
}

// OutOfOffice returns a recipient's out-of-office notice in answer to m.
func (m Message) OutOfOffice(recipient string) Draft {
	p := m.Parse()
	return Draft{From: recipient, To: m.From, Subject: "Automatic reply: " + p.Subject, References: append(p.References, p.ID), AutoReply: true,
		Text: "I am out of the office until Monday, and will answer when I am back.\n"}
}

func (s *Server) answer(m Message, recipient string, respond responder) error {
	answer, err := respond(m, recipient).Encode()
	if err != nil {
		return err
	}
	answer.From = "" // prevents a loop between two responders
	return s.accept(answer)
}
