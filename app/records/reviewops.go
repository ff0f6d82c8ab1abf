package records

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

func holdsImport(entry *crm.Record) bool {
	return crm.IsImportIntent(entry.Value(crm.ReviewIntent).Str())
}

// heldOps returns the ops that applying an entry runs. An import retries the rows of a refused batch, so the records
// that it has created since are omitted. If another site has created a record, the row fills its empty fields.
func heldOps(rd *app.Reader, entry *crm.Record) (out []crm.OpJSON, err error) {
	ops := parseReviewOps(entry.Value(crm.ReviewOps).Str())
	if !holdsImport(entry) || !isOpen(entry) {
		return ops, nil
	}
	for _, op := range ops {
		var rec *crm.Record
		if e, id, parseErr := rd.Schema().ParseSubject(op.Entity + ":" + op.Record); parseErr == nil && op.Op == "create" {
			if rec, err = rd.Record(e.ID, id); err != nil {
				return nil, err
			}
		}
		if rec != nil && !rec.ImportUndone() {
			if created := rec.Cell(crm.FieldCreatedAt); rec.Deleted || created != nil && created.Stamp.Node == nodeOfEntry(entry) {
				continue
			}
			op.Op = "fill"
		}
		out = append(out, op)
	}
	return out, nil
}

// combinedOps returns the ops of the entries for display, at most crm.MaxOps. Consecutive saves of a record become one op
// with the last value of each field.
func combinedOps(entries []*crm.Record) (out []crm.OpJSON) {
	last := map[string]crm.OpJSON{} // by record; it shares its fields with the op in out
	for _, entry := range entries {
		for _, op := range parseReviewOps(entry.Value(crm.ReviewOps).Str()) {
			switch previous, ok := last[op.Entity+op.Record]; {
			case op.Op == "restore" && ok && previous.Op != "delete": // each edit of a deleted record starts with one
			case op.Op == "patch" && setsFields(previous) && previous.Fields != nil:
				maps.Copy(previous.Fields, op.Fields)
			case len(out) < crm.MaxOps:
				out, last[op.Entity+op.Record] = append(out, op), op
			}
		}
	}
	return out
}

func setsFields(op crm.OpJSON) bool { return op.Op == "create" || op.Op == "patch" || op.Op == "fill" }

// indexOfSave returns the index of the first op that creates, patches or fills the record, or -1.
func indexOfSave(ops []crm.OpJSON, record string) int {
	return slices.IndexFunc(ops, func(op crm.OpJSON) bool { return op.Record == record && setsFields(op) })
}
