package archive

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An Undo reverts the import of a complete archive. It recomputes nothing, so it keeps a changed record together with
// everything under the same account, and whatever those records link to.
type Undo struct {
	importer.Undo // only Node, Actor and OnSkip are used
	App           *app.App
	ArchiveID     string
	StartRev      crm.Rev // the last revision before the import

	scannedRev   crm.Rev
	kept         map[crm.RecordRef]bool
	keptRoots    map[crm.RecordID]bool
	keepSettings bool // customer data stays, and may need any of them
}

// Revert is like [importer.Undo.Revert].
func (u *Undo) Revert(ctx context.Context, edits []importer.Edit) (n api.ImportUndoResult, err error) {
	if err := requireAdmin(ctx, u.App, u.Actor); err != nil {
		return n, err
	}
	var rows []*row
	var schema *crm.Schema
	err = read(ctx, u.App, app.Local, func(rd *store.Reader) error {
		schema = rd.Schema()
		if err := u.findChanges(rd); err != nil {
			return err
		}
		for _, edit := range edits {
			if r, err := u.revert(rd, edit); err != nil {
				return err
			} else if r != nil {
				rows = append(rows, r)
			}
		}
		return nil
	})
	if err == nil {
		err = commit(ctx, u.Node, rows)
	}
	if err != nil {
		return n, err
	}
	for _, r := range rows {
		if r.err != nil {
			r.skipped = r.err.Error()
		}
		switch e := schema.EntityByID(r.stored.Entity); {
		case r.skipped != "":
			n.Skipped++
			u.OnSkip(e.Name, r.stored.ID, e.TitleOf(r.stored), r.skipped)
		case r.stored.ImportUndone():
			n.Deleted++
		default:
			n.Restored++
		}
	}
	return n, nil
}

// revert returns nil if there is nothing to revert.
func (u *Undo) revert(rd *store.Reader, edit importer.Edit) (*row, error) {
	stored, err := rd.Record(edit.Entity, edit.Record)
	if stored == nil || stored.Erased() {
		return nil, err
	}
	e, created, r := rd.Schema().EntityByID(edit.Entity), edit.Changes == nil, &row{stored: stored}
	switch {
	case created && stored.ImportUndone(): // before an interruption
		return r, nil
	case created && (policyOf(e).permanent || stored.Merged()), stored.Deleted && !stored.Stamp.Loaded():
		return nil, nil
	}
	next := stored.Clone()
	if !created {
		if next, err = crm.DecodeRecord(edit.Entity, edit.Record, []byte(edit.Changes[0].Old.File())); err != nil {
			return nil, err
		}
	}
	switch {
	case !created && archiveOf(stored) == archiveOf(next) && stored.Deleted == next.Deleted:
	case archiveOf(stored) != u.ArchiveID && !stored.Merged():
		r.skipped = "changed since by another import"
	case u.kept[stored.Ref()] && !stored.Stamp.Loaded(), !created && stored.ErasureRev() > next.ErasureRev():
		r.skipped = "changed since by " + stored.Stamp.Actor
	case u.kept[stored.Ref()], u.keptRoots[stored.Root], u.keepSettings && e.IsSettings() && e.ID != catalog.User:
		r.skipped = "a record that was changed since needs it"
	default:
		next.Stamp = crm.LoadedStamp(crm.NewHLC(u.App.Now().UnixMilli()), u.Actor, u.App.Env().Self)
		if r.versions = []*crm.Record{next}; created {
			next.Deleted = true
			next.SetCell(crm.Cell{Field: crm.FieldImportUndone, Value: crm.BoolValue(true), Stamp: next.Stamp})
		}
		for _, name := range policyOf(e).omit { // such as a revocation, which must not be undone
			if c := e.Row(stored).Cell(name); c != nil {
				next.SetCell(*c)
			}
		}
	}
	return r, nil
}

// findChanges keeps the records that others have written since the import began, or since the last call.
func (u *Undo) findChanges(rd *store.Reader) error {
	if u.kept == nil {
		u.scannedRev, u.kept, u.keptRoots = u.StartRev, map[crm.RecordRef]bool{}, map[crm.RecordID]bool{}
	}
	since := u.scannedRev
	for r, err := range rd.Recent(false, nil) {
		if err != nil || r.Stamp.Rev <= since {
			return err
		}
		u.scannedRev = max(u.scannedRev, r.Stamp.Rev)
		ref := r.Ref()
		if user, err := crm.ParseRecordID(r.Value(crm.CredentialUser).Str()); r.Entity == crm.EntityCredential && err == nil {
			ref = crm.RecordRef{Entity: catalog.User, ID: user}
		}
		if u.isChanged(r) {
			if err := u.keep(rd, ref); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *Undo) isChanged(r *crm.Record) bool {
	isLaterEdit := func(c crm.Cell) bool { return c.Stamp.Rev > u.StartRev && c.Stamp.Seq != 0 && !c.Stamp.Loaded() }
	created := r.Cell(crm.FieldCreatedAt)
	switch {
	case r.Deleted || r.Erased() || r.Entity == crm.EntityReview && archiveOf(r) == "":
		return false
	case !r.Stamp.Loaded():
		return true
	case archiveOf(r) == u.ArchiveID: // a later import has been undone
		return r.Entity != catalog.User && slices.ContainsFunc(r.Cells, isLaterEdit)
	}
	return archiveOf(r) != "" && created != nil && created.Stamp.Rev > u.StartRev
}

// keep keeps a record and all that it needs.
func (u *Undo) keep(rd *store.Reader, ref crm.RecordRef) error {
	for queue := []crm.RecordRef{ref}; len(queue) > 0; queue = queue[1:] {
		if u.kept[queue[0]] && queue[0] != ref {
			continue
		}
		u.kept[queue[0]], ref = true, crm.RecordRef{} // the first record may have new links
		r, err := rd.Record(queue[0].Entity, queue[0].ID)
		if r != nil {
			queue, err = u.appendNeeds(queue, rd, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (u *Undo) appendNeeds(refs []crm.RecordRef, rd *store.Reader, r *crm.Record) (_ []crm.RecordRef, failure error) {
	schema := rd.Schema()
	e := schema.EntityByID(r.Entity)
	isData := e.Home == crm.HomeRoot && policyOf(e).leftOut == ""
	u.keepSettings = u.keepSettings || archiveOf(r) == u.ArchiveID && (isData || e.ID == crm.EntityWorkflow)
	add := func(other *crm.Record, err error) bool {
		if err != nil {
			failure = err
			return false
		}
		refs = append(refs, other.Ref())
		return true
	}
	for _, f := range e.Fields {
		if target := schema.Entity(f.Target); target != nil && !r.Value(f.ID).IsNull() {
			refs = append(refs, target.Ref(r.Value(f.ID).Link()))
		} else if s := f.Setting(r.Value(f.ID)); s != nil {
			refs = append(refs, s.Record.Ref())
		}
	}
	for _, p := range schema.Permissions {
		if e.ID == catalog.User && slices.Contains(e.Row(r).Value(field.Roles).Set(), p.Value(crm.PermissionRole).Str()) {
			refs = append(refs, p.Ref())
		}
	}
	for _, child := range schema.OwnedChildren(e) {
		rd.Children(child, r.ID)(add)
	}
	if !r.Root.IsZero() && !u.keptRoots[r.Root] {
		u.keptRoots[r.Root] = true
		rd.Under(r.Root)(add)
	}
	return refs, failure
}
