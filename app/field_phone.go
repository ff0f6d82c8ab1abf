package app

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/phone"
	"github.com/tradepost-crm/tradepost/store"
)

// NormalizePhones is a [Validator] that converts the phone numbers of an edit to international format; see
// [PhoneNormalizer].
func NormalizePhones(rd *store.Reader, req *crm.Request, _ time.Time) error {
	n := PhoneNormalizer{Reader: rd, Ops: req.Ops}
	for i, op := range req.Ops {
		cells, err := n.Cells(op)
		if err != nil {
			return err
		}
		req.Ops[i].Cells = cells
	}
	return nil
}

// SitePhones returns a function that converts a phone number to international format, assuming the country of
// the node's site. A number that is not valid there is returned unchanged.
func SitePhones(rd *store.Reader) func(crm.Value) (crm.Value, error) {
	return func(v crm.Value) (crm.Value, error) {
		country, err := rd.SiteCountry("")
		return crm.PhoneValue(phone.Normalize(v.Str(), phone.Region(country))), err
	}
}

// A PhoneNormalizer converts phone numbers to international format. For a number in national format, it takes
// the country from the record's first address that has a country. It falls back to the country of the record's
// parent, such as the account of a contact, and then to the country of the site. A number that is not valid in
// that country is kept as entered.
type PhoneNormalizer struct {
	Reader *store.Reader
	Ops    []crm.Op // uncommitted ops that may create or change a record or its parent
}

// Cells returns the cells of op with their phone numbers converted. A number that the record already has is
// left alone. Cells does not modify op.
func (n PhoneNormalizer) Cells(op crm.Op) ([]crm.Input, error) {
	e := n.Reader.Schema().EntityByID(op.Entity)
	if e == nil || !slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return HasPhones(e, c) }) {
		return op.Cells, nil
	}
	var stored *crm.Record
	var err error
	if op.Kind != crm.OpCreate {
		if stored, err = n.Reader.Record(op.Entity, op.Record); err != nil {
			return nil, err
		}
	}
	cells, country := slices.Clone(op.Cells), ""
	for i, c := range cells {
		if !HasPhones(e, c) {
			continue
		}
		f := e.FieldByID(c.Field)
		existing := slices.Collect(f.Elements(e.Row(stored).Value(f.Name)))
		var numbers []string
		for v := range f.Elements(c.Value) {
			if slices.ContainsFunc(existing, v.Equal) {
				numbers = append(numbers, v.Str())
				continue
			}
			if country == "" && phone.NeedsRegion(v.Str()) {
				if country, err = n.country(e, op.Record, op.Cells, maxParentDepth); err != nil {
					return nil, err
				}
			}
			numbers = append(numbers, phone.Normalize(v.Str(), phone.Region(country)))
		}
		if f.Kind == crm.Phone {
			cells[i].Value = crm.PhoneValue(numbers[0])
		} else {
			cells[i].Value = crm.ChoicesValue(numbers...)
		}
	}
	return cells, nil
}

// HasPhones reports whether c gives a field of e a phone number, or a set of them.
func HasPhones(e *crm.Entity, c crm.Input) bool {
	kind := c.Value.Kind()
	if kind != crm.Phone && kind != crm.Choices {
		return false
	}
	f := e.FieldByID(c.Field)
	return f != nil && f.Kind == kind && f.ElementKind() == crm.Phone
}

// maxParentDepth limits the parents searched for an address, because links may form a cycle.
const maxParentDepth = 3

// country returns the country of a record once n.Ops and cells are applied to it, or "" if it is unknown.
func (n PhoneNormalizer) country(e *crm.Entity, id crm.RecordID, cells []crm.Input, depth int) (string, error) {
	stored, err := n.Reader.Record(e.ID, id)
	if err != nil {
		return "", err
	}
	rec := &crm.Record{}
	if stored != nil {
		rec.Cells = slices.Clone(stored.Cells)
	}
	set := func(cells []crm.Input) {
		rec.Cells = slices.Grow(rec.Cells, len(cells))
		for _, c := range cells {
			rec.SetCell(crm.Cell{Field: c.Field, Value: c.Value})
		}
	}
	for i := range n.Ops {
		if op := &n.Ops[i]; op.Record == id && op.Entity == e.ID {
			set(op.Cells)
		}
	}
	set(cells)
	for _, f := range e.Fields {
		if f.Kind == crm.Address && rec.Value(f.ID).Address().Country != "" {
			return rec.Value(f.ID).Address().Country, nil
		}
	}
	if f := e.Field(e.Parent); f != nil && depth > 0 && !rec.Value(f.ID).IsNull() {
		if parent := n.Reader.Schema().Entity(f.Target); parent != nil {
			return n.country(parent, rec.Value(f.ID).Link(), nil, depth-1)
		}
	}
	return n.Reader.SiteCountry(e.Row(rec).Text(field.Site)) // a user or a letterhead has a site
}
