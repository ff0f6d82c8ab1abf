package email

import (
	"cmp"
	"fmt"
	netmail "net/mail"
	"regexp"
	"slices"
	"strconv"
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
	"github.com/tradepost-crm/tradepost/crm/quoting"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
)

// A loss says how much erasures have removed from the emails of a conversation.
type loss int

const (
	lostNothing   loss = iota
	lostAddresses      // only the addresses of recipients were removed
	lostWords          // text was removed; fingerprints may not recognize it, so only quotes of stored text are safe
	lostEmail          // the whole email or its case was erased
)

// An erasure is what was erased from the conversation of a message.
type erasure struct {
	loss loss
	// people is empty after a retention rule, which erases records without a search. It leaves out the message's author,
	// who may write again.
	people []mention.Fingerprints
	stored []string // for lostWords, the remaining texts of the emails that the message refers to
}

// Limits on the work for one message. The latest references are used.
const (
	maxFingerprints = 16
	maxStoredTexts  = 16
)

// erasureOf returns what was erased from the emails that m refers to.
func (p *planner) erasureOf(m *incoming) (e erasure, err error) {
	for _, id := range m.earlierIDs() {
		people, peopleErr := privacy.ErasedFrom(p.all, id)
		l, err := p.lossOf(id, len(people))
		if err := cmp.Or(peopleErr, err); err != nil {
			return e, err
		}
		people = slices.DeleteFunc(people, func(person mention.Fingerprints) bool { return person.HasEmail(m.author()) })
		e.loss, e.people = max(e.loss, l), append(e.people, people...)
	}
	if len(e.people) > maxFingerprints {
		e.loss, e.people = max(e.loss, lostWords), e.people[:maxFingerprints]
	}
	if e.loss == lostWords {
		e.stored, err = p.storedTexts(m.earlierIDs())
	}
	return e, err
}

// lossOf returns the loss of the emails with a Message-ID, which erasures of people have changed n times.
func (p *planner) lossOf(id string, n int) (loss, error) {
	switch sent, err := outgoing.ActivityNamedBy(p.all, id); {
	case sent != nil && sent.Erased():
		return lostEmail, err
	case n == 0 || err != nil:
		return lostNothing, err
	}
	emails, err := p.emailsWithID(id)
	l, cleaned := lostAddresses, 0
	for _, r := range emails {
		email := p.all.Row(r)
		lost := func(name string) bool { return r.CleanedRev(email.Entity.Field(name).ID) != 0 }
		if gone, err := p.isErased(r); err != nil {
			return l, err
		} else if gone || !slices.ContainsFunc(personalFields, lost) { // anyone can repeat the ID of an erased email
			continue
		}
		if cleaned++; lost(field.Subject) || lost(field.Body) || lost(field.HTML) || !email.Has(field.Body) {
			l = lostWords
		}
	}
	switch {
	case cleaned == 0:
		l = lostEmail
	case cleaned < n: // another copy may have lost more
		l = lostWords
	}
	return l, err
}

// storedTexts returns the subject and the text of the emails with the Message-IDs.
func (p *planner) storedTexts(ids []string) (texts []string, _ error) {
	for _, id := range ids[:min(len(ids), maxStoredTexts)] {
		emails, err := p.emailsWithID(id)
		if err != nil {
			return nil, err
		}
		for _, r := range emails[:min(len(emails), maxStoredTexts-len(texts))] {
			texts = append(texts, p.all.Row(r).Text(field.Subject)+"\n"+p.all.Row(r).Text(field.Body))
		}
	}
	return texts, nil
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

// The notes of an email that has lost its quotes.
const (
	noteQuote   = "It quotes an erased email. The quote is only on the mail server."
	noteAnswers = "It quotes an erased email. The quote is only on the mail server, and answers in or below it may be missing."
	noteFiles   = "It quotes an erased email. The quote, any answers in it, and some files (%s) are only on the mail server."
	// noteErasedFiles names no file, because the name may identify the person.
	noteErasedFiles = "Files that an erasure deleted were left out."
)

// wasStoredWithQuote reports whether an email, which may be empty, got its text before any erasure affected it. Reading it
// again does not change that text.
func wasStoredWithQuote(email crm.Row) bool {
	opening, _, _ := strings.Cut(noteQuote, ".") // all three notes have it
	return email.Has(field.Body) && !strings.Contains(email.Text(field.DeliveryNote), opening)
}

// reportQuote returns the note of a message that has lost its quotes. If what it lost may be the author's own, it also
// lists the message as incomplete. Only the note names files, because an entry must not quote the message.
func (p *plan) reportQuote() string {
	m, note := p.message, noteQuote
	var reasons []string
	if m.isCut {
		note, reasons = noteAnswers, append(reasons, "text in or below the quote of an erased email was left out")
	}
	if len(m.lostFiles) > 0 {
		note = fmt.Sprintf(noteFiles, strings.Join(m.lostFiles, ", "))
		reasons = append(reasons, "attachments that may repeat an erased email were left out")
	}
	if len(reasons) > 0 {
		reason := strings.Join(reasons, "; ") + "; compare it with the original on the mail server"
		p.hold(catalog.HeldIncomplete, &crm.Error{Code: CodeUnparsed, Message: reason})
	}
	return note
}

// mayBeQuotedIn reports whether m may repeat erased content other than the people's names, addresses and numbers.
func (e erasure) mayBeQuotedIn(m *incoming) bool {
	quotesErased := func(text string) bool {
		if e.loss == lostAddresses {
			return quoting.Cites(text, e.isNamedIn)
		}
		return e.isNamedIn(text) || !quoting.AllFrom(quoting.Remove(text, e.isNamedIn).Quoted, e.stored)
	}
	return e.loss == lostEmail || m.Forwarded() != nil || slices.ContainsFunc(m.Attachments, mayBeCopy) ||
		quotesErased(m.Text) || quotesErased(mailhtml.ToText(m.HTML))
}

func (e erasure) isNamedIn(text string) bool { return e.mask(text, "") != text }

// removeFrom removes the erased people from m. If it may quote what was erased, it keeps only what the author wrote. It
// does not change what m shares with its copies.
func (e erasure) removeFrom(m *incoming, box *mailbox) {
	if e.mayBeQuotedIn(m) {
		text := m.Text
		for _, person := range e.people {
			text = person.RemoveSignedQuotes(text)
		}
		rest := quoting.Remove(text, e.isNamedIn)
		e.dropQuote(m, rest.Own, rest.Cut)
	}
	e.maskIn(m, box)
}

// dropQuote gives m a text without a quote, and removes the HTML and the attached emails that repeat the quote. Other
// files and images stay; see [planner.findErasedFiles]. isCut means that the text may lack some of the author's own
// words. It sets m.mayQuote, and also m.lostQuote if there was something to remove.
func (e erasure) dropQuote(m *incoming, text string, isCut bool) {
	reduced := *m.Message
	_, images := mailparse.ExtractImages([]byte(m.HTML), slices.Clone(m.Images))
	reduced.Text, reduced.HTML, reduced.Images, reduced.Attachments = text, "", images, nil
	for _, f := range m.Attachments {
		switch isCopy, isCertain := e.isRepeatedIn(f, m); {
		case !isCopy:
			reduced.Attachments = append(reduced.Attachments, f)
		case !isCertain:
			m.lostFiles = append(m.lostFiles, cmp.Or(e.maskSubject(f.Name), privacy.Omission))
		}
	}
	isStub := len(mailhtml.ToText(m.HTML)) > 2*len(m.Text) // the HTML says more than the text
	isSame := slices.Equal(strings.Fields(text), strings.Fields(m.Text)) && len(reduced.Attachments) == len(m.Attachments)
	m.Message, m.isCut = &reduced, m.isCut || isCut || isStub
	m.mayQuote, m.lostQuote = true, m.lostQuote || m.isCut || !isSame
}

// findErasedFiles returns the positions, among the attachments and then the images of m, of the files that an erasure has
// deleted, and that m was not stored with. m must answer or quote an erased person, because in other email the same content
// need not be personal.
func (p *planner) findErasedFiles(m *incoming) (positions []int, _ error) {
	for i, f := range slices.Concat(m.Attachments, m.Images) {
		isErased, erasedErr := privacy.IsErasedFile(p.all, f.Data)
		existing, err := p.all.Record(catalog.File, m.activity.Derive(strconv.Itoa(i)))
		if err := cmp.Or(erasedErr, err); err != nil {
			return nil, err
		}
		if isErased && existing == nil {
			positions = append(positions, i)
		}
	}
	return positions, nil
}

// isRepeatedIn reports whether an attachment of m may repeat what was erased. That is certain if one of the people sent it.
func (e erasure) isRepeatedIn(f mail.Attachment, m *incoming) (isCopy, isCertain bool) {
	if !mayBeCopy(f) {
		return false, false
	}
	data := f.Data[:min(len(f.Data), fetchBytes)]
	original := mailparse.Parse(data)
	if e.has(original.From) {
		return true, true
	}
	isCited := e.loss >= lostWords && slices.Contains(m.References, original.ID)
	return isCited || e.isNamedIn(original.Text) || e.isNamedIn(channel.Clip(string(data), channel.MaxBody)), false
}

// maskIn removes the people's identifiers and subjects from all parts of m.
func (e erasure) maskIn(m *incoming, box *mailbox) {
	reduced := *m.Message
	if reduced.Text = e.mask(reduced.Text, crm.ErasedText); e.isNamedIn(reduced.HTML) {
		reduced.HTML = ""
	}
	reduced.Attachments, reduced.Images = e.maskNames(reduced.Attachments), e.maskNames(reduced.Images)
	reduced.To, reduced.Cc = slices.DeleteFunc(slices.Clone(m.To), e.has), slices.DeleteFunc(slices.Clone(m.Cc), e.has)
	if e.has(m.ReplyTo) {
		reduced.ReplyTo = netmail.Address{}
	}
	if reduced.Subject = e.maskSubject(m.Subject); reduced.Subject == "" && box.Visibility == api.VisibilityFull {
		reduced.Subject = privacy.SubjectFrom(reduced.Text)
	}
	m.Message = &reduced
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

// subjectTag matches what mail programs add to a subject, such as "Re:" and "[CS-1]".
var subjectTag = regexp.MustCompile(`\[[^\]]*\]|^(\pL{1,4}[ \x{a0}]?: *)+`)

// maskSubject returns "" if the subject has nothing but erased words.
func (e erasure) maskSubject(subject string) string {
	for _, person := range e.people {
		subject = person.ReplaceSubject(subject, privacy.Omission)
	}
	subject = e.mask(subject, privacy.Omission)
	isWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	if !strings.ContainsFunc(subjectTag.ReplaceAllString(subject, ""), isWord) {
		return ""
	}
	return subject
}
