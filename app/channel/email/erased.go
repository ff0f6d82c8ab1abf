package email

import (
	netmail "net/mail"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/internal/mail/quoting"
)

// An erasure is what was erased from the conversation of a message.
type erasure struct {
	found bool
	whole bool // an email or the case was erased, rather than only cleaned
	// hasGaps reports that a cleaned email may have lost words which people does not recognize. Only quotes of what is
	// still stored, which sources has, are then safe.
	hasGaps bool
	sources []string
	// people is empty after a retention rule, which erases records without a search. It leaves out the message's author,
	// who may write again.
	people []mention.Fingerprints
}

// maxFingerprints limits the work for one message. The latest references are used.
const maxFingerprints = 16

// erasureOf returns what was erased from the emails that m refers to.
func (p *planner) erasureOf(m *incoming) (e erasure, _ error) {
	var intact []string
	for _, id := range m.earlierIDs() {
		people, err := privacy.ErasedFrom(p.all, id)
		if err != nil {
			return e, err
		}
		sent, err := outgoing.ActivityNamedBy(p.all, id)
		if err != nil {
			return e, err
		}
		if sent != nil && sent.Erased() {
			e.found, e.whole = true, true
		}
		if people == nil {
			intact = append(intact, id)
		} else if err := p.addChanged(&e, id, len(people)); err != nil {
			return e, err
		}
		for _, person := range people {
			switch {
			case person.HasEmail(m.author()):
			case len(e.people) < maxFingerprints:
				e.people = append(e.people, person)
			default:
				e.hasGaps = true
			}
		}
	}
	if e.whole || !e.hasGaps {
		return e, nil
	}
	for _, id := range intact[:min(len(intact), maxSources)] {
		emails, err := p.emailsWithID(id)
		if err != nil {
			return e, err
		} else if len(emails) > 0 {
			e.addSource(p.all.Row(emails[0]))
		}
	}
	return e, nil
}

// maxSources limits the cleaned emails, and the intact ones, with which a quote is compared. The latest are used.
const maxSources = 8

func (e *erasure) addSource(email crm.Row) {
	e.sources = append(e.sources, email.Text(field.Subject)+"\n"+email.Text(field.Body))
}

// addChanged adds what is left of the emails with a Message-ID, which erasures have changed n times.
func (p *planner) addChanged(e *erasure, id string, n int) error {
	emails, err := p.emailsWithID(id)
	if err != nil {
		return err
	}
	cleaned := 0
	for _, r := range emails {
		email := p.all.Row(r)
		lost := func(name string) bool { return r.CleanedRev(email.Entity.Field(name).ID) != 0 }
		if gone, err := p.isErased(r); err != nil {
			return err
		} else if gone || !slices.ContainsFunc(personalFields, lost) { // anyone can repeat the ID of an erased email
			continue
		}
		cleaned++
		e.hasGaps = e.hasGaps || lost(field.Subject) || lost(field.Body) || lost(field.HTML) || !email.Has(field.Body)
		if len(e.sources) < maxSources {
			e.addSource(email)
		}
	}
	e.found, e.whole, e.hasGaps = true, e.whole || cleaned == 0, e.hasGaps || cleaned < n
	return nil
}

// personalFields are the fields of an email in which it can mention a person.
var personalFields = []string{field.Subject, field.Body, field.HTML, field.Recipients, field.Copies, field.ReplyTo}

// isErased reports whether r, an email or a case, or the case of r was erased. r may be nil.
func (p *planner) isErased(r *crm.Record) (bool, error) {
	if r == nil || r.Erased() {
		return r != nil, nil
	}
	c, err := p.all.Record(catalog.Case, p.all.Row(r).Link(field.Case))
	return c != nil && c.Erased(), err
}

// findContinuation returns the latest email with which the conversation of m has gone on in a live case after an erasure,
// or nil. Without it, each answer to an erased email would open a case.
func (p *planner) findContinuation(m *incoming, found match) (latest *crm.Record, _ error) {
	if p.box.Kind != api.MailboxSupport {
		return nil, nil
	}
	type key struct {
		field string
		value crm.Value
	}
	keys := []key{{field.Thread, crm.TextValue(m.thread(found.party))}, {field.Thread, p.all.Row(found.parent).Value(field.Thread)}}
	if customer := found.customers.Only(crm.Value{}); customer != nil && !customer.Root.IsZero() {
		keys = append(keys, key{field.Account, crm.LinkValue(customer.Root)})
	}
	isCited := func(id string) bool { return slices.Contains(m.References, id) }
	for _, k := range keys {
		for r, err := range activitiesWith(p.all, k.field, k.value) {
			if err != nil {
				return nil, err
			}
			email := p.all.Row(r)
			isEarlier := latest != nil && crm.Compare(email.Value(field.At), p.all.Row(latest).Value(field.At)) < 0
			if isEarlier || r.ID == m.activity || !slices.ContainsFunc(strings.Fields(email.Text(field.References)), isCited) {
				continue
			}
			c, err := p.all.Record(catalog.Case, email.Link(field.Case))
			if err != nil {
				return nil, err
			} else if c == nil || c.Deleted || c.Erased() {
				continue
			}
			if ok, err := p.mayAnswer(r, found); err != nil {
				return nil, err
			} else if ok {
				latest = r
			}
		}
	}
	return latest, nil
}

const noteQuote = "It answers an erased email, so what it quotes is only on the mail server."

// mayBeIn reports whether the content of m may repeat what was erased.
func (e erasure) mayBeIn(m *incoming) bool {
	quotesGap := func(text string) bool { return !quoting.AllFrom(quoting.Remove(text, e.isNamedIn).Quoted, e.sources) }
	return e.whole || m.Forwarded() != nil || slices.ContainsFunc(m.Attachments, mayBeCopy) ||
		e.isNamedIn(m.Text) || e.isNamedIn(m.HTML) ||
		e.hasGaps && (quotesGap(m.Text) || quotesGap(mailhtml.ToText(m.HTML)))
}

func (e erasure) isNamedIn(text string) bool { return e.mask(text, "") != text }

// removeFrom removes the erased people from m. If its content may repeat what was erased, it keeps only what the author
// wrote. It does not change what m shares with its copies. cut reports that it has removed parts which may be the author's.
func (e erasure) removeFrom(m *incoming, box *mailbox) (cut bool) {
	reduced := *m.Message
	if m.lostQuote = e.mayBeIn(m); m.lostQuote {
		text := quoting.Remove(m.Text, e.isNamedIn)
		reduced.Text, reduced.HTML, reduced.Images, reduced.Attachments = e.mask(text.Own, crm.ErasedText), "", nil, nil
		if m.Forwarded() == nil { // a forward has the files of its original
			reduced.Attachments = slices.DeleteFunc(slices.Clone(m.Attachments), mayBeCopy)
		}
		cut = text.Cut || len(m.Images) > 0 || len(reduced.Attachments) < len(m.Attachments)
	}
	reduced.Attachments, reduced.Images = e.maskNames(reduced.Attachments), e.maskNames(reduced.Images)
	reduced.To, reduced.Cc = slices.DeleteFunc(slices.Clone(m.To), e.has), slices.DeleteFunc(slices.Clone(m.Cc), e.has)
	if e.has(m.ReplyTo) {
		reduced.ReplyTo = netmail.Address{}
	}
	if reduced.Subject = e.maskSubject(m.Subject); reduced.Subject == "" && box.Visibility == api.VisibilityFull {
		reduced.Subject = openingOf(reduced.Text)
	}
	m.Message = &reduced
	return cut
}

func (e erasure) maskNames(files []mail.Attachment) []mail.Attachment {
	files = slices.Clone(files)
	for i, f := range files {
		files[i].Name = e.mask(f.Name, crm.ErasedText)
	}
	return files
}

func (e erasure) has(a netmail.Address) bool {
	return slices.ContainsFunc(e.people, func(person mention.Fingerprints) bool { return person.HasEmail(a.Address) })
}

func (e erasure) isReportedBy(b *mailparse.Bounce) bool {
	for _, r := range b.Recipients {
		if e.has(netmail.Address{Address: r.Address}) {
			return true
		}
	}
	return false
}

func (e erasure) mask(text, placeholder string) string {
	for _, person := range e.people {
		text = person.Replace(text, placeholder)
	}
	return text
}

// omission replaces erased words in a subject. Replies repeat it, and must not tell customers of an erasure.
const omission = "…"

// subjectTag matches what mail programs add to a subject, such as "Re:" and "[CS-1]".
var subjectTag = regexp.MustCompile(`\[[^\]]*\]|^(\pL{1,4}[ \x{a0}]?: *)+`)

// maskSubject returns "" if the subject has nothing but erased words.
func (e erasure) maskSubject(subject string) string {
	for _, person := range e.people {
		subject = person.ReplaceSubject(subject, omission)
	}
	subject = e.mask(subject, omission)
	isWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	if !strings.ContainsFunc(subjectTag.ReplaceAllString(subject, ""), isWord) {
		return ""
	}
	return subject
}

const maxOpening = 80 // bytes

// openingOf returns the first words of a text, as a subject.
func openingOf(text string) string {
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, crm.ErasedText, omission)), " ")
	if len(text) > maxOpening {
		return channel.Clip(text, maxOpening) + omission
	}
	return text
}
