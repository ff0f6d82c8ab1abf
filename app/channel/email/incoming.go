package email

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	netmail "net/mail"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

// CodeUnparsed means that a received email is malformed.
const CodeUnparsed crm.Code = "email_malformed"

// Limits of an activity's fields, in bytes.
const (
	maxSubject   = 255
	maxAddresses = 4000
	maxNote      = 1000
)

// maxAttachments limits the files of one email, each of which takes several edits.
const maxAttachments = 50

// An incoming is a message from a mailbox.
type incoming struct {
	*mailparse.Message
	mailfetch.Entry
	folder    folder
	raw       []byte
	activity  crm.RecordID
	relay     string             // the address of the list or form that sent it on someone's behalf
	forwarded *mailparse.Forward // the request that a user has forwarded with it; may be nil
	system    bool               // see planner.isSystemEmail
	reported  outgoing.Sent      // the email that a bounce or a complaint is about
	fallback  fallback
	rejected  error // the cause of the fallback

	citesLink, lostTokens bool     // see redact
	mayQuote, lostQuote   bool     // see dropQuote
	isCut                 bool     // the text that it lost may be the author's own
	lostFiles             []string // names of the attachments that it lost, and that may be the author's own
	erasedFiles           []int    // see planner.findErasedFiles
}

// A folder is a folder under one UIDVALIDITY.
type folder struct {
	mailfetch.Folder
	validity uint32
}

func (m *incoming) location() location { return location{m.folder.validity, m.UID, m.folder.Name} }

// A fallback says what to leave out of a message's edit. Each rejection leads to the next one.
type fallback int

const (
	withoutEffects fallback = iota + 1 // on other records, such as a case
	withoutActivity
	withoutSummary // of its held email
)

func newIncoming(env app.Env, f folder, e mailfetch.Entry, raw []byte, now time.Time) *incoming {
	m := &incoming{Message: mailparse.Parse(raw), Entry: e, folder: f, raw: raw}
	if len(raw) >= mailfetch.MaxMessageBytes {
		m.Problem = "it is too large to read completely"
	} else if len(m.Attachments) > maxAttachments {
		m.Attachments, m.Problem = m.Attachments[:maxAttachments], fmt.Sprintf("it has more than %d attachments", maxAttachments)
	}
	if m.activity = activityID(m.Message, raw); len(raw) == 0 {
		m.activity = m.activity.Derive(fmt.Sprint(f.Name, " ", e.Arrived.Unix(), e.Size))
	}
	m.redact(env)
	if m.Arrived.After(now) || m.Arrived.Unix() <= 0 {
		m.Arrived = now
	}
	return m
}

// activityID is the same for each copy of a message, in any mailbox and under any UID. It covers the content, because a
// Message-ID can be repeated or forged. Without an ID, the headers that servers add tell equal messages apart.
func activityID(m *mailparse.Message, raw []byte) crm.RecordID {
	h := sha256.New()
	if m.ID == "" || m.Problem != "" {
		h.Write(raw)
	} else {
		textBody, htmlBody := strings.TrimSpace(m.Text), strings.TrimSpace(m.HTML)
		parts := []string{m.ID, m.From.Address, joinAddresses(m.To), m.Subject, textBody, htmlBody}
		fmt.Fprintf(h, "%q %d", parts, m.Date.Unix())
		for _, f := range slices.Concat(m.Attachments, m.Images) {
			fmt.Fprintf(h, " %q %x", f.Name, sha256.Sum256(f.Data))
		}
	}
	return crm.RecordID{}.Derive("email " + string(h.Sum(nil)))
}

// thread is the thread of a message whose parent is not stored. It is derived from the first message of the
// conversation, so the order in which folders are read does not matter, and from [match.party], so an outsider cannot
// enter a thread by citing that message.
func (m *incoming) thread(party string) string {
	first := m.ID
	if len(m.References) > 0 {
		first = m.References[0]
	}
	if first == "" || party == "" {
		first = m.activity.String()
	}
	return crm.RecordID{}.Derive(fmt.Sprintf("thread %q %s", strings.ToLower(party), first)).String()
}

// earlierIDs returns the IDs of the messages that m refers to, the most recent first.
func (m *incoming) earlierIDs() []string {
	if m.Bounce != nil && m.Bounce.MessageID != "" {
		return []string{m.Bounce.MessageID}
	}
	ids := slices.Clone(m.References)
	slices.Reverse(ids)
	return ids
}

// dependsOn reports whether m cannot be planned until the other message is stored.
func (m *incoming) dependsOn(other *incoming) bool {
	return m.activity == other.activity || m.Bounce != nil || slices.Contains(m.References, other.ID)
}

// needsAnswer reports whether the message can open or reopen a case. Email from a list can, because support addresses
// are often lists.
func (m *incoming) needsAnswer() bool { return m.Bounce == nil && !m.AutoReply }

// envelope returns the values that every visibility setting allows.
func (m *incoming) envelope() channel.Values {
	at := m.Date
	if at.Unix() <= 0 || at.After(m.Arrived) {
		at = m.Arrived
	}
	v := channel.Values{
		field.Kind:       crm.ChoiceValue("email"),
		field.Done:       crm.BoolValue(true),
		field.At:         crm.InstantValue(at),
		field.Sender:     channel.EmailValue(m.From.Address),
		field.ReplyTo:    channel.EmailValue(m.ReplyTo.Address),
		field.RelayedBy:  channel.EmailValue(m.relay),
		field.Recipients: crm.TextValue(joinAddresses(m.To)),
		field.Copies:     crm.TextValue(joinAddresses(m.Cc)),
		field.MessageID:  crm.TextValue(m.ID),
		field.References: channel.ReferencesValue(m.References),
	}
	if m.AuthenticationFailed {
		v[field.AuthenticationFailed] = crm.BoolValue(true)
	}
	switch {
	case m.Bounce != nil:
		v[field.Automatic] = crm.ChoiceValue("bounce")
	case m.AutoReply:
		v[field.Automatic] = crm.ChoiceValue("auto_reply")
	case m.Automated && m.relay == "":
		v[field.Automatic] = crm.ChoiceValue("bulk")
	}
	return v
}

// joinAddresses lists as many addresses, without names, as a field holds.
func joinAddresses(list []netmail.Address) (text string) {
	for _, a := range list {
		if len(text)+len(a.Address) <= maxAddresses {
			text += a.Address + ", "
		}
	}
	return strings.TrimSuffix(text, ", ")
}

// A file is stored after its activity.
type file struct {
	mail.Attachment
	id crm.RecordID
}

// addContent adds the body to v, and the files and what is missing from them to p.
func (p *plan) addContent(v channel.Values, maxFileBytes int64) {
	m := p.message
	var notes []string
	attach := func(key string, f mail.Attachment) {
		switch name, size := f.Name, int64(len(f.Data)); {
		case size > maxFileBytes:
			notes = append(notes, fmt.Sprintf("%s is larger than %d MB, and is only on the mail server.", name, maxFileBytes>>20))
			const reason = "an attachment is too large; ask an administrator to raise file_mb at the masters"
			p.hold(catalog.HeldIncomplete, &crm.Error{Code: crm.CodeTooLarge, Message: reason})
		case hasSignInLink(f, maxNesting):
			notes = append(notes, name+" has a sign-in link, and is only on the mail server.")
		case m.citesLink && mayBeCopy(f):
			notes = append(notes, name+" may have a sign-in link, and is only on the mail server.")
		case size == 0:
			notes = append(notes, name+" is empty.")
		default:
			p.files = append(p.files, file{mail.Attachment{Name: name, Data: f.Data}, m.activity.Derive(key)})
		}
	}
	b := fitBody(m.withLongSubject(m.Text), m.htmlWithLongSubject())
	parts := slices.Concat(m.Attachments, m.Images, b.images)
	if html := m.linkImages(b.html, parts); html != b.html && channel.BodyFits(b.text, html) { // else they are attachments
		b.html = html
	}
	v[field.Body], v[field.HTML] = crm.TextValue(b.text), crm.TextValue(b.html)
	if m.lostTokens {
		notes = append(notes, noteTokens)
	}
	if m.lostQuote {
		notes = append(notes, p.reportQuote())
	}
	if len(m.erasedFiles) > 0 {
		notes = append(notes, noteErasedFiles)
	}
	if b.note != "" {
		notes = append(notes, b.note)
	}
	if m.Problem != "" {
		notes = append(notes, "This email may be incomplete ("+m.Problem+"). The original is on the mail server.")
		const reason = "the message could not be read completely; compare it with the original on the mail server"
		p.hold(catalog.HeldIncomplete, &crm.Error{Code: CodeUnparsed, Message: reason})
	}
	for i, f := range parts {
		if !slices.Contains(m.erasedFiles, i) { // the others keep their IDs, because the message may have been read before
			attach(strconv.Itoa(i), f)
		}
	}
	v[field.DeliveryNote] = crm.TextValue(channel.Clip(strings.Join(notes, " "), maxNote))
}

// withLongSubject puts the subject above a text if it is too long for its own field.
func (m *incoming) withLongSubject(text string) string {
	if len(m.Subject) <= maxSubject {
		return text
	}
	return strings.TrimSpace(m.Subject + "\n\n" + text)
}

// htmlWithLongSubject is like withLongSubject for the HTML, if there is any.
func (m *incoming) htmlWithLongSubject() string {
	if len(m.Subject) <= maxSubject || m.HTML == "" {
		return m.HTML
	}
	return mailhtml.FromText(m.Subject) + mailhtml.Simplify(m.HTML)
}

// linkImages makes the cid: URLs of sanitized HTML name the files that store the parts.
func (m *incoming) linkImages(html string, parts []mail.Attachment) string {
	return mailhtml.MapContentIDs(html, func(id string) string {
		if i := slices.IndexFunc(parts, func(f mail.Attachment) bool { return strings.EqualFold(cmp.Or(f.ContentID, f.Name), id) }); i >= 0 {
			return channel.ContentID(m.activity.Derive(strconv.Itoa(i)).String())
		}
		return ""
	})
}

// describeBounce lists the recipients of a delivery report with their results.
func describeBounce(b *mailparse.Bounce) string {
	var lines []string
	for _, r := range b.Recipients {
		lines = append(lines, strings.TrimPrefix(r.Address+": "+cmp.Or(r.Diagnostic, r.Status, r.Action), ": "))
	}
	return channel.Clip(strings.Join(lines, "\n"), maxNote)
}

// maxNesting limits the levels of attached emails that are decoded to find a link.
const maxNesting = 2

func isEmail(f mail.Attachment) bool {
	return strings.HasPrefix(f.Type, "message/") || strings.HasSuffix(strings.ToLower(f.Name), ".eml")
}

// hasSignInLink reports whether an attached email or text has a sign-in link, as when a list wraps an invitation.
func hasSignInLink(f mail.Attachment, levels int) bool {
	if strings.HasPrefix(f.Type, "text/") {
		text := string(f.Data[:min(len(f.Data), fetchBytes)])
		if outgoing.RedactLinks(text) != text {
			return true
		}
	}
	if levels == 0 || !isEmail(f) {
		return false
	}
	m := mailparse.Parse(f.Data[:min(len(f.Data), fetchBytes)])
	return outgoing.RedactLinks(m.Text) != m.Text || outgoing.RedactLinks(m.HTML) != m.HTML ||
		slices.ContainsFunc(m.Attachments, func(f mail.Attachment) bool { return hasSignInLink(f, levels-1) })
}
