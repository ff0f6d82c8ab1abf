package privacy

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// A Match is a place in a record that refers to the person, or may.
type Match struct {
	mention.Match
	// ID selects an uncertain match, together with the equal ones in its record. It changes when the record does, and is
	// empty if there is nothing to select.
	ID       string
	Field    *crm.Field        // nil: the whole record, which selecting the match erases
	Earlier  bool              // it is in the field's history
	Reason   disclosure.Reason // empty if the match is certain
	Selected bool

	cell    crm.FieldID // differs from Field.ID in a merge record
	element string      // the element of a set that has the match
	whole   *crm.Value  // replaces the value; nil: only the matched text is replaced
	// disclosed replaces the text of a certain quote in an export, unless it is nil. It has the record's quotes without what
	// staff wrote to a third party.
	disclosed []string
}

// Applies reports whether an erasure removes the match.
func (m Match) Applies() bool { return m.Reason == "" || m.Selected }

// IsVisible reports whether a user with the schema may read the match, which is in r. visible is what they see of r, or nil.
func (m Match) IsVisible(s *crm.Schema, r, visible *crm.Record) bool {
	e := s.EntityByID(r.Entity)
	if visible == nil || e == nil {
		return false
	}
	return m.Field == nil || e.FieldByID(m.cell) != nil && visible.Value(m.cell).Equal(r.Value(m.cell))
}

// SelectionKey returns the part of a match's ID that survives a change of its record. An offline branch's edit can bring a
// selected match back.
func SelectionKey(id string) string {
	key, _, _ := strings.Cut(id, "-")
	return key
}

// newMatch completes a match in r.
func (s *search) newMatch(r crm.Row, m Match) Match {
	m.ID = ""
	if m.Reason != "" && m.Reason != disclosure.OthersField && m.Reason != disclosure.Setting {
		hash := r.Record.ID.Derive(fmt.Sprint(r.Entity.ID, m.Field == nil, m.Reason, crm.FoldText(m.Text)))
		m.ID = hex.EncodeToString(hash[len(hash)-5:]) + fmt.Sprintf("-%x", uint64(r.Record.Stamp.Rev))
	}
	m.Selected = m.ID != "" && s.opts.Selected[SelectionKey(m.ID)]
	return m
}

// unsearchedEntities hold hashes, images and IDs.
var unsearchedEntities = []crm.EntityID{crm.EntityCredential, crm.EntityLogo, crm.EntityNode, crm.EntityErasureSearch, crm.EntityErasedEmail}

// matchRecord returns the matches in the current and earlier values of a record.
func (s *search) matchRecord(r crm.Row) (out []Match, err error) {
	if slices.Contains(unsearchedEntities, r.Entity.ID) {
		return nil, nil
	}
	history, err := s.view.History(r.Record)
	for age, state := range append([]*crm.Record{r.Record}, history...) {
		for _, c := range state.Cells {
			e, id := r.Entity, c.Field
			if e.ID == crm.EntityMerge && id >= crm.MergedCellsOffset {
				e, id = s.view.Schema().Entity(trimmedText(r, field.Of)), id%crm.MergeFieldIDLimit
			}
			if e == nil || id < crm.FirstField || e.FieldByID(id) == nil || e.ID == crm.EntityErasure && id != crm.ErasureReason {
				continue
			}
			for _, m := range s.matchValue(e, e.FieldByID(id), c.Value) {
				m.cell, m.Earlier = c.Field, age > 0
				out = append(out, s.newMatch(r, m))
			}
		}
	}
	return out, err
}

func (s *search) matchValue(e *crm.Entity, f *crm.Field, v crm.Value) (out []Match) {
	texts, whole := []string{v.Str()}, new(crm.Value)
	switch v.Kind() {
	case crm.Text:
		whole = nil
	case crm.Choices:
		texts = v.Set()
	case crm.Email, crm.Phone, crm.Address, crm.URL, crm.Choice:
		texts = []string{v.String()}
	default:
		return nil
	}
	if isSnapshot(f) || len(f.Options) > 0 || f.Source != "" {
		return nil
	}
	for _, text := range texts {
		found := s.person.Matcher.Find(text)
		if m, ok := s.person.Matcher.Value(v); ok {
			found = []mention.Match{m}
		}
		for _, m := range found {
			if reason, ok := classify(e, f, m); ok {
				out = append(out, Match{Match: m, Field: f, Reason: reason, element: text, whole: whole})
			}
		}
	}
	return out
}

// nameFields are the text fields that identify a party.
var nameFields = []string{field.Name, field.LegalName, field.FirstName, field.MiddleName, field.LastName, field.Company, field.FormerEmails,
	field.AccountNumber, field.VATNumber, field.RegistrationNumber}

// classify returns why a match in a field is not removed without asking. ok is false if it is not worth reporting.
func classify(e *crm.Entity, f *crm.Field, m mention.Match) (reason disclosure.Reason, ok bool) {
	isStructured := f.ElementKind() == crm.Email || f.ElementKind() == crm.Phone || f.Kind == crm.Address
	holdsCopies := slices.Contains([]crm.EntityID{crm.EntityReview, crm.EntityMerge, crm.EntityBreakGlass, crm.EntityErasure}, e.ID)
	switch exact := m.Doubt == "" || m.Doubt == mention.Shared; {
	case isParty(e) && (isStructured || f.Kind == crm.URL || slices.Contains(nameFields, f.Name)):
		return disclosure.OthersField, exact
	case e.System && !holdsCopies, f.Unique, f.Lookup != "", e.OptionSource && f.Name != field.Description:
		return disclosure.Setting, m.Doubt == ""
	case f.Required && f.Kind != crm.Text:
		return disclosure.OthersField, exact
	case isStructured && m.Doubt != "" && m.Identifier.Kind != mention.Email: // such as the employer's address on an order
		return "", false
	case isStructured && (f.Kind == crm.Address || e.ID >= crm.FirstCustomEntity || f.ID >= crm.FirstCustomField):
		return disclosure.Shared, true
	}
	return disclosure.Reason(m.Doubt), true
}

// exclude applies SearchOptions.Excluded to an item.
func (s *search) exclude(i *Item) {
	switch {
	case i.Relation == disclosure.Self || !slices.Contains(s.opts.Excluded, i.Subject()):
	case i.isOwn():
		i.Relation = disclosure.Mention
		i.Matches = append(slices.DeleteFunc(i.Matches, func(m Match) bool { return m.Field == nil }), Match{Reason: disclosure.Excluded})
	default:
		for j := range i.Matches {
			m := &i.Matches[j]
			m.ID, m.Reason, m.Selected = "", disclosure.Excluded, false
		}
	}
}

// refine adjusts an item's matches to its relation.
func (s *search) refine(i *Item) {
	if i.Relation == disclosure.Self {
		i.Matches = slices.DeleteFunc(i.Matches, func(m Match) bool { return m.Field == nil || m.Field.Kind != crm.Choice })
	}
	if i.Relation != disclosure.Document {
		return
	}
	for j, m := range i.Matches {
		if m.Reason == disclosure.Shared && i.isCustomer { // the link tells who is meant
			m.Reason = ""
			i.Matches[j] = s.newMatch(i.Row, m)
		}
	}
	for _, f := range i.Entity.Fields {
		v := i.Record.Value(f.ID)
		m := Match{Field: f, cell: f.ID, whole: new(crm.Value)}
		switch {
		case v.IsNull():
			continue
		case isSnapshot(f):
			*m.whole = s.redactSnapshot(i)
		case !i.isCustomer || !isPersonalDetail(i.Entity, f):
			continue
		case f.Required:
			m.Text, *m.whole = v.String(), crm.TextValue(crm.ErasedText)
		case f.Kind != crm.Encrypted:
			m.Text = v.String()
		}
		if !m.whole.Equal(v) {
			i.Matches = append(slices.DeleteFunc(i.Matches, func(part Match) bool { return part.cell == f.ID }), m)
		}
	}
}

// isPersonalDetail reports whether a field of a private customer's document can describe them, rather than what was sold.
func isPersonalDetail(e *crm.Entity, f *crm.Field) bool {
	if isAdded := f.ID >= crm.FirstCustomField && e.ID < crm.FirstCustomEntity && !strings.HasSuffix(e.Name, "_line"); isAdded && f.Kind != crm.Text {
		return !f.Required && !f.ReadOnly && !f.Money && f.Kind != crm.Link
	}
	if f.Kind != crm.Text {
		return !f.Required && slices.Contains([]crm.Kind{crm.Address, crm.Email, crm.Phone, crm.URL, crm.Encrypted}, f.Kind)
	}
	isKey := f.ID < crm.FirstField || f.Unique || f.ReadOnly || f.Lookup != "" || f.Series != ""
	return !isKey && !slices.Contains([]string{field.Currency, field.Site, field.Territory, field.Region, field.Carrier}, f.Name) &&
		!(f.Name == field.Description && strings.HasSuffix(e.Name, "_line"))
}

func isSnapshot(f *crm.Field) bool { return f.Internal && f.Name == field.Snapshot }

// redactSnapshot returns the snapshot of an issued document without what it copied from the person's records.
func (s *search) redactSnapshot(i *Item) crm.Value {
	snapshot, err := derive.StoredSnapshot(i.Entity, i.Record)
	if snapshot == nil || err != nil { // an unreadable snapshot cannot be searched, so all of it is removed
		return crm.Value{}
	}
	before := snapshot.Value()
	snapshot.Omit(func(entity, _ string) bool { return s.person.has(s.view.link(i.Row, entity)) })
	if snapshot.Value().Equal(before) {
		return i.Value(field.Snapshot)
	}
	snapshot.Content = nil // a checksum could confirm a guess of an erased value
	return snapshot.Value()
}

// addressLists are the fields of an email that must remain valid lists of addresses.
var addressLists = []string{field.Recipients, field.Copies, field.BlindCopies}

// redact returns the value of a cell without the matches, all of which are in that cell. For a set, it returns the
// elements to remove.
func redact(r crm.Row, matches []Match) crm.Value {
	f, v := matches[0].Field, r.Record.Value(matches[0].cell)
	var inText []mention.Match
	var elements []string
	for _, m := range matches {
		switch {
		case m.Earlier:
		case f.Kind == crm.Choices && m.element == "":
			return v
		case f.Kind == crm.Choices:
			elements = append(elements, m.element)
		case m.whole != nil:
			return *m.whole
		default:
			inText = append(inText, m.Match)
		}
	}
	if f.Kind == crm.Choices {
		return crm.ChoicesValue(elements...)
	}
	if len(inText) == 0 {
		return v
	}
	text := mention.Replace(v.Str(), inText, crm.ErasedText)
	if r.Entity.Name == "activity" && slices.Contains(addressLists, f.Name) {
		isErased := func(address string) bool {
			return strings.Contains(address, crm.ErasedText) && !strings.Contains(address, "@")
		}
		text = strings.TrimSpace(strings.Join(slices.DeleteFunc(strings.Split(text, ","), isErased), ","))
	}
	if growth := len(text) - v.Len(); growth > maxGrowth || growth > 0 && f.Check(crm.TextValue(text)) != nil {
		text = mention.Replace(v.Str(), inText, "…") // no identifier is shorter
	}
	return crm.TextValue(text)
}

// maxGrowth is how many bytes the placeholders may add to a value, so that its record still fits in an edit.
const maxGrowth = 1 << 10
