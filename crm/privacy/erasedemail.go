package privacy

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/crm/quoting"
)

// erasedEmailKey hides a Message-ID, which can have the person's address, and is the key of the fingerprints.
func erasedEmailKey(messageID string) crm.Value {
	return crm.TextValue(crm.RecordID{}.Derive("erased email " + messageID).String())
}

// erasedEmailEdits returns the edits that create a [crm.EntityErasedEmail] for each email that a plan erases or cleans. The
// other parties still have these emails in full.
func (x Erasure) erasedEmailEdits(p *Plan) (out []crm.Request) {
	var emails []crm.Row
	var subjects []string
	for _, s := range p.Steps {
		isEmail := s.Entity.Name == "activity" && s.Has(field.MessageID)
		if isEmail && (s.Outcome == Erased || s.Outcome == Cleaned) {
			emails = append(emails, s.Row)
		}
		if s.Outcome == Erased && (isEmail || s.Entity.Name == "case") && !replyPrefix.MatchString(s.Text(field.Subject)) {
			subjects = append(subjects, fullSubject(s.Row))
		}
	}
	if len(emails) == 0 {
		return nil
	}
	quotes, ids := mention.NewQuotes(p.matcher, nil, subjects), p.matcher.Identifiers()
	var all []mention.Fingerprints
	for _, email := range emails {
		var subject string
		if found := quotes.InSubject(fullSubject(email)); found != nil {
			subject = found[0].Text
		}
		all = append(all, mention.NewFingerprints(email.Text(field.MessageID), ids, subject))
	}
	return x.fingerprintEdits(all, erasedEmailKey)
}

// erasedAddressKey is like erasedEmailKey for an email address. No Message-ID has the same key.
func erasedAddressKey(address string) crm.Value {
	return crm.TextValue(crm.RecordID{}.Derive("erased address " + address).String())
}

// AddressEdits returns the edits that create a [crm.EntityErasedEmail] for each certain email address of a person. It stands
// for their emails whose Message-ID is unknown.
func (x Erasure) AddressEdits(person *mention.Matcher) []crm.Request {
	var all []mention.Fingerprints
	ids := person.Identifiers()
	for _, id := range ids {
		if id.Kind == mention.Email && id.Doubt == "" {
			all = append(all, mention.NewFingerprints(id.Text, ids, ""))
		}
	}
	return x.fingerprintEdits(all, erasedAddressKey)
}

// erasedFileKey is like erasedEmailKey for the SHA-256 of a file's content, in hexadecimal.
func erasedFileKey(sum string) crm.Value {
	return crm.TextValue(crm.RecordID{}.Derive("erased file " + sum).String())
}

// FileEdits returns the edits that create a [crm.EntityErasedEmail] for the content of each result of [OriginalFiles].
// They must precede the erasure of the files, which removes their hashes.
func (x Erasure) FileEdits(originals []crm.Row) []crm.Request {
	var all []mention.Fingerprints
	for _, f := range originals {
		all = append(all, mention.Fingerprints{Key: f.Text(field.SHA256)})
	}
	return x.fingerprintEdits(all, erasedFileKey)
}

func (x Erasure) fingerprintEdits(all []mention.Fingerprints, hide func(key string) crm.Value) (out []crm.Request) {
	var groups [][]crm.Op
	for _, f := range all {
		cells := []crm.Input{
			{Field: crm.ErasedEmailMessageID, Value: hide(f.Key)},
			{Field: crm.ErasedEmailIdentifiers, Value: crm.TextValue(strings.Join(f.Identifiers, " "))},
			{Field: crm.ErasedEmailSubject, Value: crm.TextValue(f.Subject)},
		}
		cells = slices.DeleteFunc(cells, func(c crm.Input) bool { return c.Value.IsNull() })
		groups = append(groups, []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityErasedEmail, Record: x.NewID(), Cells: cells}})
	}
	if len(groups) == 0 {
		return nil
	}
	for _, ops := range crm.PackEdits(groups) {
		out = append(out, Edit(ops...))
	}
	return out
}

// ErasedFrom returns what each erasure has removed from the email with a Message-ID, or nil if none has changed it. v must
// be a master's.
func ErasedFrom(v crm.View, messageID string) (out []mention.Fingerprints, _ error) {
	e := v.Schema().EntityByID(crm.EntityErasedEmail)
	for r, err := range v.Having(e, e.FieldByID(crm.ErasedEmailMessageID), erasedEmailKey(messageID)) {
		if err != nil {
			return nil, err
		}
		ids := strings.Fields(r.Value(crm.ErasedEmailIdentifiers).Str())
		out = append(out, mention.Fingerprints{Key: messageID, Identifiers: ids, Subject: r.Value(crm.ErasedEmailSubject).Str()})
	}
	return out, nil
}

// ErasedAuthor returns the fingerprints of the erased person who had an address, and the time of their latest erasure, which
// is zero if there is none. The fingerprints include the author's subject, unless it is that of a reply. v must be a master's.
func ErasedAuthor(v crm.View, author mention.Author) (f mention.Fingerprints, at time.Time, _ error) {
	e := v.Schema().EntityByID(crm.EntityErasedEmail)
	f.Key = mention.AddressKey(author.Address)
	for r, err := range v.Having(e, e.FieldByID(crm.ErasedEmailMessageID), erasedAddressKey(f.Key)) {
		if err != nil {
			return f, at, err
		}
		f.Identifiers = append(f.Identifiers, strings.Fields(r.Value(crm.ErasedEmailIdentifiers).Str())...)
		if created := r.Value(crm.FieldCreatedAt).Time(); created.After(at) {
			at = created
		}
	}
	if !replyPrefix.MatchString(author.Subject) {
		f = f.WithSubject(author.Subject)
	}
	return f, at, nil
}

// IsErasedFile reports whether the erasure of a person has deleted the first file with the content. Others may have the
// same file, such as a price list. v must be a master's.
func IsErasedFile(v crm.View, content []byte) (bool, error) {
	e, sum := v.Schema().EntityByID(crm.EntityErasedEmail), sha256.Sum256(content)
	for _, err := range v.Having(e, e.FieldByID(crm.ErasedEmailMessageID), erasedFileKey(hex.EncodeToString(sum[:]))) {
		return err == nil, err
	}
	return false, nil
}

// Omission replaces erased words in a subject. Replies repeat it, and must not tell customers of an erasure.
const Omission = "…"

const maxOpening = 80 // bytes

// SubjectFrom returns the first words of a cleaned text outside its quotes and their headers, as a subject. It returns ""
// if there are none.
func SubjectFrom(text string) string {
	text = quoting.Remove(text, func(line string) bool { return strings.Contains(line, crm.ErasedText) }).Own
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, crm.ErasedText, Omission)), " ")
	if len(text) > maxOpening {
		return crm.Truncate(text, maxOpening) + Omission
	}
	return text
}
