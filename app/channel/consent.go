package channel

import (
	"regexp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A Mailing is an automatic email to one address.
type Mailing struct {
	Address   string
	Marketing bool          // false: transactional, such as a payment reminder
	Purpose   string        // the consent that marketing email needs; empty: none
	Person    crm.RecordRef // the contact or lead; zero: any record with the address
}

// A Block is the reason why an email must not be sent. The values are skip reasons of campaign members.
type Block string

// The reasons. Only BlockSuppressed applies to transactional email.
const (
	BlockSuppressed  Block = "suppressed"
	BlockOptedOut    Block = "opted_out"
	BlockNoConsent   Block = "no_consent"
	BlockUnavailable Block = "unavailable"
)

// Message explains b without naming the recipient.
func (b Block) Message() string {
	return map[Block]string{
		BlockSuppressed:  "the address is on the suppression list",
		BlockOptedOut:    "the recipient has opted out of marketing email",
		BlockNoConsent:   "the recipient has no active consent for this purpose",
		BlockUnavailable: "the recipient's record is not available",
	}[b]
}

// Blocked returns why m must not be sent, or "". rd must be unscoped, because an opt-out on any record with the address
// counts. Only a master has all of those records and the suppression list.
func Blocked(rd *store.Reader, m Mailing) (Block, error) {
	if m.Marketing {
		if block, err := marketingBlock(rd, m); block != "" || err != nil {
			return block, err
		}
	}
	if entry, err := FindByEmail(rd, catalog.Suppression, m.Address); entry != nil || err != nil {
		return BlockSuppressed, err
	}
	return "", nil
}

func marketingBlock(rd *store.Reader, m Mailing) (Block, error) {
	people, err := peopleAt(rd, m.Address)
	if err != nil {
		return "", err
	}
	consenting := people
	if !m.Person.ID.IsZero() {
		person, err := currentPerson(rd, m.Person)
		if person == nil || person.Loading() {
			return BlockUnavailable, err
		}
		people, consenting = append(people, person), []*crm.Record{person}
	}
	for _, r := range people {
		if rd.Row(r).Value(field.HasOptedOutOfEmail).Bool() {
			return BlockOptedOut, nil
		}
	}
	if retained, err := isRetained(rd, m.Address); retained || err != nil {
		return BlockOptedOut, err
	}
	if m.Purpose == "" {
		return "", nil
	}
	for _, r := range consenting {
		if allowsEmail(rd.Row(r).Text(field.Consents), m.Purpose) {
			return "", nil
		}
	}
	return BlockNoConsent, nil
}

// currentPerson returns the record that has a person's consents after merges and a lead conversion, or nil.
func currentPerson(rd *store.Reader, ref crm.RecordRef) (*crm.Record, error) {
	r, err := app.Survivor(rd, rd.Schema().EntityByID(ref.Entity), ref.ID)
	if r == nil || r.Deleted {
		return nil, err
	}
	if contact := rd.Row(r).Link(field.ConvertedContact); r.Entity == catalog.Lead && !contact.IsZero() {
		return currentPerson(rd, crm.RecordRef{Entity: catalog.Contact, ID: contact})
	}
	return r, nil
}

// peopleAt returns the contacts and leads with an address.
func peopleAt(rd *store.Reader, address string) (out []*crm.Record, err error) {
	for _, entity := range []crm.EntityID{catalog.Contact, catalog.Lead} {
		found, err := WithAddress(rd, entity, address)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

// allowsEmail reports whether a summary of active consents, such as "events:any product news:email", covers email for a
// purpose. A purpose can contain spaces and colons.
func allowsEmail(summary, purpose string) bool {
	for _, m := range consentPattern.FindAllStringSubmatch(summary, -1) {
		if crm.FoldText(m[1]) == crm.FoldText(purpose) && (m[2] == "email" || m[2] == "any") {
			return true
		}
	}
	return false
}

var consentPattern = regexp.MustCompile(`(.+?):(\w+)(?: |$)`)
