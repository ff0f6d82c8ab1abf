package importer

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// deletionEdit returns the Edit that logs the deletion of a record: a change of its ID, which no other edit makes.
func deletionEdit(rec *crm.Record) Edit {
	return Edit{rec.Entity, rec.ID, []Change{{Field: crm.FieldIDField}}}
}

func (e Edit) deletes() bool { return len(e.Changes) == 1 && e.Changes[0].Field == crm.FieldIDField }

// deleteStaleLines deletes the migrated lines that the newer version of an opportunity no longer has, because they would
// count toward its amount. If that is refused, the opportunity's row fails.
func (r *runner) deleteStaleLines(ctx context.Context, items []*item) error {
	if r.mapping.preset == nil || r.mapping.preset.importsLine == nil || r.DryRun {
		return nil
	}
	var edits []Edit
	ops := map[*item][]crm.Op{}
	_, err := r.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for _, it := range items {
			lines, err := r.staleLines(rd, it.draft)
			if err != nil {
				return err
			}
			for _, line := range lines {
				edits = append(edits, deletionEdit(line))
				ops[it] = append(ops[it], crm.Op{Kind: crm.OpDelete, Entity: line.Entity, Record: line.ID, BaseVersion: rd.Version(line)})
			}
		}
		return nil
	})
	if err != nil || edits == nil {
		return err
	}
	if err := r.Log(edits); err != nil {
		return err
	}
	for _, it := range items {
		req := r.request(nil, nil)
		for req.Ops = range slices.Chunk(ops[it], mutationRows) {
			if _, err := submit(ctx, r.Node, req); isRowError(crm.CodeOf(err)) {
				it.err = r.mapping.rowError(it.row, -1, err)
			} else if err != nil {
				return err
			}
		}
		it.lostLines = ops[it] != nil
	}
	return nil
}

// staleLines returns the lines to delete for a row. Those that users added or changed stay.
func (r *runner) staleLines(rd *store.Reader, d *draft) (out []*crm.Record, err error) {
	e := rd.Schema().Entity("opportunity_line")
	if e == nil || e.Field(field.ExternalID) == nil || e.Field(e.Parent) == nil {
		return nil, nil
	}
	deal, err := r.findRecord(rd, d)
	if deal == nil || err != nil || !d.isNewerThan(&existingRecord{Record: deal}) {
		return nil, err
	}
	for line, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(e.Parent)}, deal.ID) {
		if err != nil {
			return nil, err
		}
		key := e.Row(line).Text(field.ExternalID)
		isEdited := slices.ContainsFunc(line.Cells, func(c crm.Cell) bool {
			return !crm.IsImportCell(c.Field) && changedBy(c, line.IsMigrated) != ""
		})
		if key != "" && !isEdited && !r.mapping.preset.importsLine(key) {
			out = append(out, line)
		}
	}
	return out, nil
}
