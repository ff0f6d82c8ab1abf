package privacy

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// isParty reports whether records of e stand for a person or an organization, whose contact details are their own.
func isParty(e *crm.Entity) bool {
	return slices.Contains([]string{"contact", "lead", "account", "user", "letterhead", "queue"}, e.Name)
}

// setMatcher sets p.Matcher from the known identifiers, or else from all that the person's records ever had.
func (p *Person) setMatcher(v Records, known []mention.Identifier) (err error) {
	if len(known) == 0 {
		if known, err = p.identifiers(v); err != nil {
			return err
		}
	}
	p.Matcher = mention.NewMatcher(known)
	return p.forEachOther(v, func(_ crm.Row, ids []mention.Identifier) { p.Matcher.AddOthers(ids) })
}

// AddIdentifiers makes the person's matcher also find identifiers that their records lack.
func (p *Person) AddIdentifiers(v Records, ids []mention.Identifier) error {
	known := slices.Clone(p.Matcher.Identifiers())
	for _, id := range ids {
		if !slices.ContainsFunc(known, func(k mention.Identifier) bool { return k.Kind == id.Kind && k.Text == id.Text }) {
			known = append(known, id)
		}
	}
	return p.setMatcher(v, known)
}

// forEachOther calls fn with the current and former identifiers of every other party.
func (p *Person) forEachOther(v Records, fn func(crm.Row, []mention.Identifier)) error {
	return v.forEach(func(r crm.Row) error {
		if !isParty(r.Entity) || p.has(r.Record.Ref()) {
			return nil
		}
		ids, err := everyIdentifier(v, r)
		fn(r, ids)
		return err
	})
}

func (p *Person) identifiers(v Records) (out []mention.Identifier, err error) {
	for _, r := range p.Records {
		ids, err := everyIdentifier(v, v.Schema().Row(r))
		if err != nil {
			return nil, err
		}
		lost, err := lostIdentifiers(v, v.Schema().Row(r))
		if err != nil {
			return nil, err
		}
		if ids = append(ids, lost...); !v.Schema().Row(r).Entity.IsPerson() { // an account may have had a company's name
			ids = slices.DeleteFunc(ids, func(id mention.Identifier) bool { return id.Kind.IsName() })
		}
		out = append(out, ids...)
	}
	return out, p.doubtUnverified(v, out)
}

// everyIdentifier returns the identifiers of r, of its history, and of the records that were merged into it.
func everyIdentifier(v Records, r crm.Row) ([]mention.Identifier, error) {
	ids := identifiersOf(r)
	history, err := v.History(r.Record)
	if err != nil {
		return nil, err
	}
	past := r.Entity.Row(r.Record.Clone())
	for _, replaced := range history {
		for _, c := range replaced.Cells {
			past.Record.SetCell(c)
		}
		for _, id := range identifiersOf(past) {
			if !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	merged, err := v.mergedInto(r.Record)
	for _, source := range merged {
		ids = append(ids, identifiersOf(r.Entity.Row(source))...)
	}
	return ids, err
}

// lostIdentifiers returns the identifiers that r would have with the values that lost a conflict.
func lostIdentifiers(v Records, r crm.Row) (ids []mention.Identifier, err error) {
	for item, err := range crm.ReviewsAbout(v, r.Record.Ref()) {
		if err != nil {
			return nil, err
		}
		var lost struct{ Value string }
		f := r.Entity.Field(item.Value(crm.ReviewField).Str())
		if f == nil || json.Unmarshal([]byte(item.Value(crm.ReviewLost).Str()), &lost) != nil {
			continue // not a conflict about a text
		}
		if value, err := f.ParseText(lost.Value); err == nil {
			variant := r.Record.Clone()
			variant.SetCell(crm.Cell{Field: f.ID, Value: value})
			ids = append(ids, identifiersOf(r.Entity.Row(variant))...)
		}
	}
	return ids, nil
}

func identifiersOf(r crm.Row) (ids []mention.Identifier) {
	for _, f := range r.Entity.Fields {
		for v := range f.Elements(r.Record.Value(f.ID)) {
			ids = append(ids, mention.OfValue(v)...)
		}
	}
	name := func(fieldName string) string {
		return strings.ReplaceAll(trimmedText(r, fieldName), crm.ErasedText, "")
	}
	if r.Entity.IsPerson() {
		return append(ids, mention.OfName(name(field.FirstName), name(field.MiddleName), name(field.LastName))...)
	}
	return append(ids, mention.OfTitle(name(field.Name))...)
}

// doubtUnverified makes an identifier uncertain if a visitor typed it into a public form and older records already had it.
// Otherwise a lead named "Kind Regards" would have that phrase removed from all email. The email address is exempt,
// because it is how a request is verified.
func (p *Person) doubtUnverified(v Records, ids []mention.Identifier) error {
	since := crm.Pending
	for _, r := range p.Records {
		created := r.Cell(crm.FieldCreatedBy)
		if created == nil {
			continue
		}
		if !strings.HasPrefix(created.Value.Str(), crm.FormActorPrefix) {
			return nil
		}
		since = min(since, created.Stamp.Rev)
	}
	if since == crm.Pending {
		return nil
	}
	m, common := mention.NewMatcher(ids), map[mention.Kind]bool{}
	err := v.forEach(func(r crm.Row) error {
		for _, c := range r.Record.Cells {
			if c.Stamp.Rev < since {
				for _, found := range m.Find(c.Value.Str()) {
					common[found.Identifier.Kind] = common[found.Identifier.Kind] || found.Doubt == ""
				}
			}
		}
		return nil
	})
	for i, id := range ids {
		if common[id.Kind] && id.Kind != mention.Email && id.Doubt == "" {
			ids[i].Doubt = mention.Ambiguous
		}
	}
	return err
}
