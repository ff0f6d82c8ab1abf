package decide

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// assignHistorical applies the value v of a historical time, such as created_at. An op may create a record
// with a time in the past, so that imported data keeps its dates. The cell's stamp still records when the
// mutation was made. Package app accepts such values only from imports.
func assignHistorical(d *decider, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, v crm.Value) error {
	switch {
	case e.System || !op.Kind.MayCreate() || v.Kind() != crm.Instant:
		return reject(crm.CodeReadOnly, f.Name, "the field is set by the system")
	case op.Kind == crm.OpFill: // another node created the record first; keep the existing time
		return nil
	case v.Int() > d.env.HLC.Millis():
		return reject(crm.CodeInvalid, f.Name, "%s is in the future; check the date and its time zone", v)
	}
	if err := f.Check(v); err != nil {
		return reject(crm.CodeOf(err), "", "%v", err)
	}
	d.put(r, f.ID, v)
	return nil
}

// DescribesPast reports whether the mutation records r as historical data, in which case the mutation's time must
// not be used as the time of an event in r. That is true for an import, and for a new record whose creation time
// is in the past.
func (dr *Draft) DescribesPast(r *crm.Record) bool {
	created := r.Cell(crm.FieldCreatedAt)
	return dr.IsImport() || created != nil && created.Stamp == dr.d.stamp && created.Value.Int() < dr.d.env.HLC.Millis()
}

// IsImport reports whether the mutation stores the rows of an imported file.
func (dr *Draft) IsImport() bool { return strings.HasSuffix(dr.d.m.Intent, crm.IntentImportSuffix) }
