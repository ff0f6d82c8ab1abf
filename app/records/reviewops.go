package records

import (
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
