package email

import (
	netmail "net/mail"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

// erasedParties are the erased people whose addresses a message has. They matter if it cites no erased email, as is usual
// for a forward, and for email that is fetched again after a restore.
type erasedParties struct {
	quoted     []mention.Fingerprints // people whose emails the message forwards or quotes
	recipients []mention.Fingerprints // recipients who were erased after the message arrived
	isOwn      bool                   // its author or its only recipient was erased after it arrived
}

// erasedPartiesOf returns the erased parties of m. parent is the email that it answers, and may be nil.
func erasedPartiesOf(p *planner, m *incoming, parent *crm.Record) (out erasedParties, _ error) {
	recipients := slices.Concat(m.To, m.Cc)
	owners := []netmail.Address{{Address: m.author()}}
	if m.Bounce != nil {
		for _, r := range m.Bounce.Recipients {
			owners = append(owners, netmail.Address{Address: r.Address})
		}
	} else if len(recipients) == 1 && m.folder.Sent {
		owners = append(owners, recipients[0])
	}
	for i, a := range slices.Concat(owners, recipients) {
		person, erasedAt, err := privacy.ErasedAuthor(p.all, mention.Author{Address: a.Address})
		switch {
		case err != nil:
			return out, err
		case !m.Arrived.Before(erasedAt.Truncate(time.Second)): // mail servers keep whole seconds
		case i < len(owners):
			out.isOwn = true
		case len(out.recipients) < maxFingerprints:
			out.recipients = append(out.recipients, person)
		}
	}
	for _, author := range quotedAuthors(m) {
		person, erasedAt, err := privacy.ErasedAuthor(p.all, author)
		if err != nil {
			return out, err
		}
		isKnown := func(f mention.Fingerprints) bool { return f.Key == person.Key && f.Subject == person.Subject }
		if erasedAt.IsZero() || len(out.quoted) == maxFingerprints || slices.ContainsFunc(out.quoted, isKnown) {
			continue
		}
		customers, err := channel.FindParties(p.all, author.Address)
		if err != nil {
			return out, err
		}
		hasReturned := len(customers) > 0 || person.HasEmail(m.author()) ||
			parent != nil && channel.Involves(p.all, parent, author.Address, field.Sender, field.Recipients)
		if !hasReturned || m.Arrived.Before(erasedAt.Truncate(time.Second)) {
			out.quoted = append(out.quoted, person)
		}
	}
	return out, nil
}

// quotedAuthors returns the authors of the emails in the text of m, of those that are attached to it, and of
// those that they quote.
func quotedAuthors(m *incoming) []mention.Author {
	authors := mention.Authors(m.Text)
	for _, f := range m.Attachments {
		if isEmail(f) {
			original := mailparse.Parse(f.Data[:min(len(f.Data), fetchBytes)])
			authors = append(authors, mention.Author{Address: original.From.Address, Subject: original.Subject})
			authors = append(authors, mention.Authors(original.Text)...)
		}
	}
	return authors
}

// removeFrom removes the people and their emails from m, and keeps what others wrote.
func (e erasedParties) removeFrom(m *incoming, box *mailbox) {
	if len(e.quoted) > 0 {
		text, isCut := m.Text, false
		for _, person := range e.quoted {
			rest, inDoubt := person.ReplaceQuotes(text, crm.ErasedText)
			text, isCut = rest, isCut || inDoubt
		}
		erasure{people: e.quoted}.dropQuote(m, text, isCut)
	}
	if people := slices.Concat(e.quoted, e.recipients); len(people) > 0 {
		erasure{people: people}.maskIn(m, box)
	}
}
