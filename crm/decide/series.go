package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// assignSeriesNumbers fills the empty series fields of a new record with the next numbers of the masters'
// series. It skips numbers that were entered manually.
func (d *decider) assignSeriesNumbers(e *crm.Entity, r *crm.Record) error {
	if d.env.LastNumber == nil {
		return nil
	}
	for _, f := range e.Fields {
		if f.Series == "" || f.Retired || !r.Value(f.ID).IsNull() {
			continue
		}
		n, err := d.lastNumber(e, f)
		n = max(n, f.NumberStart-1)
		numbering, today := f.Numbering(""), d.m.UTCOffset.Date(d.env.HLC.Time()).Time()
		for taken := true; taken && err == nil; {
			n++
			taken, err = d.numberTaken(e, f, numbering.Format(n, today))
		}
		if err != nil {
			return err
		}
		if d.numbers == nil {
			d.numbers = map[string]int64{}
		}
		d.numbers[f.Series] = n
		d.put(r, f.ID, numbering.Format(n, today))
	}
	return nil
}

func (d *decider) lastNumber(e *crm.Entity, f *crm.Field) (int64, error) {
	if n, ok := d.numbers[f.Series]; ok {
		return n, nil
	}
	return d.env.LastNumber(e, f)
}

// numberTaken reports whether a record has the number, or an op of this mutation sets it.
func (d *decider) numberTaken(e *crm.Entity, f *crm.Field, number crm.Value) (bool, error) {
	setsNumber := func(op crm.Op) bool {
		return op.Entity == e.ID && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID && c.Value.Equal(number) })
	}
	if slices.ContainsFunc(d.m.Ops, setsNumber) {
		return true, nil
	}
	_, taken, err := d.Lookup(e, f, number)
	return taken, err
}

// assignNumber assigns the number of a new territory or node. Only the masters assign these numbers.
func (d *decider) assignNumber(e *crm.Entity, r *crm.Record) error {
	f := map[crm.EntityID]crm.FieldID{crm.EntityTerritory: crm.TerritoryNumber, crm.EntityNode: crm.NodeNumber}[e.ID]
	if f == 0 || d.env.Rev == crm.Pending || r.Cell(f) != nil {
		return nil
	}
	n, err := d.NextNumber(e.ID)
	if err != nil {
		return err
	}
	for _, ref := range d.created {
		if ref.Entity == e.ID && ref.ID != r.ID {
			n++
		}
	}
	d.put(r, f, crm.IntegerValue(n))
	return nil
}
