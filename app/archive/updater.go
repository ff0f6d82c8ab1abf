package archive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
	"github.com/tradepost-crm/tradepost/store"
)

// An updater decides what becomes of the rows of one entity. It is valid during one read.
type updater struct {
	*loader
	rd        *store.Reader
	codec     *codec
	e         *crm.Entity
	archiveID string
	erased    map[crm.RecordID]bool // by this cluster
	merged    map[crm.RecordID]bool // likewise
}

func newUpdater(l *loader, rd *store.Reader, c *codec, e *crm.Entity) (*updater, error) {
	u := &updater{l, rd, c, e, l.id(), map[crm.RecordID]bool{}, map[crm.RecordID]bool{}}
	for merge, err := range rd.Scan(c.schema.EntityByID(crm.EntityMerge)) {
		if err != nil {
			return nil, err
		}
		if id, err := crm.ParseRecordID(merge.Value(crm.MergeRecord).Str()); err == nil && !l.isSourceOf(merge) {
			u.merged[id] = true
		}
	}
	for erasure, err := range rd.Scan(c.schema.EntityByID(crm.EntityErasure)) {
		if err != nil {
			return nil, err
		}
		if l.isSourceOf(erasure) && archiveOf(erasure) <= u.archiveID { // the archive reflects it
			continue
		}
		for _, ref := range slices.Concat(erasure.Value(crm.ErasureRecords).Set(), erasure.Value(crm.ErasureNameRetained).Set()) {
			if _, id, err := c.schema.ParseSubject(ref); err == nil {
				u.erased[id] = true
			}
		}
	}
	return u, nil
}

// decide sets the versions to store, or why there are none. An error comes from the store.
func (u *updater) decide(r *row) (err error) {
	if r.stored, err = u.rd.Record(u.e.ID, r.last().ID); err != nil {
		return err
	}
	if err := u.followMerges(r); err != nil {
		return err
	}
	if r.stored == nil {
		r.versions = slices.Clone(r.archived)
	} else {
		u.combine(r)
	}
	checks := []func(*row) error{u.checkErased, u.checkErasure, u.checkPermission, u.followParent, u.checkIssued, u.checkUnique}
	for _, check := range checks {
		if r.versions == nil {
			return nil
		}
		if err := check(r); err != nil {
			return err
		}
	}
	for i, v := range r.versions {
		switch {
		case v.Merged():
		case i < len(r.versions)-1:
			mark(v, u.archiveID+crm.LoadingSuffix, v.Stamp.HLC)
		default:
			mark(v, u.archiveID, v.Stamp.HLC)
			u.deactivate(r, v)
		}
	}
	return nil
}

// followMerges redirects a row's links to records that were merged here.
func (u *updater) followMerges(r *row) error {
	for _, v := range r.archived {
		for i := range v.Cells {
			c := &v.Cells[i]
			if !u.merged[c.Value.Link()] {
				continue
			}
			target := u.codec.schema.Entity(u.codec.tableOf(u.e, v).byID[c.Field].Target)
			if target == nil {
				continue
			}
			survivor, err := u.rd.Survivor(target.ID, c.Value.Link())
			if err != nil {
				return err
			} else if survivor == nil {
				continue
			}
			if v.Root == c.Value.Link() {
				v.Root, v.Territory = survivor.Root, survivor.Territory
			}
			c.Value = crm.LinkValue(survivor.ID)
		}
	}
	return nil
}

func (r *row) skip(reason string) { r.versions, r.skipped = nil, reason }

// isNew reports whether the row's record did not exist before an import that has yet to complete it.
func (r *row) isNew() bool { return r.stored == nil || r.stored.ImportUndone() || r.stored.Loading() }

// combine decides a row whose record exists.
func (u *updater) combine(r *row) {
	stored, last := r.stored, r.last()
	x := update{table: u.codec.tableOf(u.e, last), stored: stored, archived: r.archived, continues: u.isSourceOf(stored)}
	skipIf := func(isDifferent bool, reason string) {
		if isDifferent {
			r.skip(reason)
		}
	}
	switch foreign := isForeign(stored, last); {
	case stored.Erased():
		skipIf(!last.Erased(), keptErased)
		return
	case last.Erased() && !stored.Deleted: // see checkErasure
		r.fail(eraseHere(crm.SubjectRef(u.e, stored.ID)))
		return
	case u.e.ID == crm.EntityErasure, stored.Merged() && last.Merged():
		return
	case stored.ImportUndone(), foreign && (u.replace || stored.Deleted && u.e.OptionSource): // records may need the setting
		x.replaces, x.continues = true, x.continues && !foreign
	case foreign:
		skipIf(differs(x.table, stored, last), keptSetting)
		return
	case stored.Deleted && !stored.Stamp.Loaded():
		skipIf(!last.Deleted, keptDeleted)
		return
	case x.continues && archiveOf(stored) > u.archiveID:
		skipIf(x.reached() != last.Stamp.HLC, keptNewer)
		return
	case archiveOf(stored) == u.archiveID && !stored.Loading():
		return
	}
	x.keepAccess = u.e.ID == catalog.User && !stored.Deleted && (x.replaces || stored.ID == u.caller || u.existing[stored.ID])
	switch r.versions = x.versions(); {
	case x.computedConflict != nil:
		r.fail(changedInBoth(x.computedConflict.Name))
	case x.conflict != nil:
		r.notice = changedInBoth(x.conflict.Name)
	case r.versions == nil && !x.continues && differs(x.table, stored, last),
		r.versions != nil && r.versions[len(r.versions)-1].Deleted != last.Deleted:
		r.skip(keptNewer)
	}
}

// checkErased skips a new record about an erased one. As in an erasure, records with amounts are kept.
func (u *updater) checkErased(r *row) error {
	if len(u.erased) == 0 || !r.isNew() || r.last().Erased() || slices.ContainsFunc(u.e.Fields, func(f *crm.Field) bool { return f.Money }) {
		return nil
	}
	for _, f := range u.e.Fields {
		id := r.last().Value(f.ID).Link()
		if f.Name == field.Record || f.Name == field.Into { // of a file, a review item or a merge
			id, _ = crm.ParseRecordID(r.last().Value(f.ID).Str())
		}
		if u.erased[id] && f.Target != "user" {
			r.skip(keptErased)
		}
	}
	return nil
}

func eraseHere(record string) error {
	return &crm.Error{Code: crm.CodeConflict, Item: record,
		Message: "the other cluster has erased it, but this one has its own data about it or must retain it; erase it here too"}
}

// checkErasure refuses an erasure that this cluster must plan itself, under its own retention rules.
func (u *updater) checkErasure(r *row) error {
	if u.e.ID != crm.EntityErasure {
		return nil
	}
	set := func(f crm.FieldID) []string { return r.last().Value(f).Set() }
	for _, ref := range slices.Concat(set(crm.ErasureRecords), set(crm.ErasureNameRetained), set(crm.ErasureAnonymized)) {
		e, id, err := u.codec.schema.ParseSubject(ref)
		if err != nil {
			continue // the decision refuses it
		}
		if own, err := u.hasOwnData(e, id); own || err != nil {
			r.fail(eraseHere(ref))
			return err
		}
	}
	return nil
}

// hasOwnData reports whether a record is a financial document, or it or one that links to it is not from the archive's cluster.
func (u *updater) hasOwnData(e *crm.Entity, id crm.RecordID) (bool, error) {
	r, err := u.rd.Record(e.ID, id)
	if r == nil || r.Erased() || r.Merged() {
		return false, err
	}
	financial := []crm.EntityID{catalog.Invoice, catalog.InvoiceLine, catalog.CreditNote, catalog.CreditNoteLine, catalog.Payment}
	if !u.isSourceOf(r) || slices.Contains(financial, e.ID) {
		return true, nil
	}
	for _, other := range u.codec.schema.Entities {
		for _, f := range other.Fields {
			if f.Target != e.Name || other.System {
				continue
			}
			for child, err := range u.rd.Children(crm.Child{Entity: other, Field: f}, id) {
				if err != nil || !u.isSourceOf(child) && !child.Erased() {
					return true, err
				}
			}
		}
	}
	return false, nil
}

// checkPermission skips what could lock the caller out, or would extend a role that this cluster keeps.
func (u *updater) checkPermission(r *row) error {
	isOwnRole := func(p *crm.Record) bool {
		return !u.isSourceOf(p) && p.Value(crm.PermissionRole).Equal(r.last().Value(crm.PermissionRole))
	}
	switch {
	case u.e.ID != crm.EntityPermission:
	case u.isCallersPermission(r.last()) && (r.stored == nil || differs(u.codec.table(u.e, ""), r.stored, r.last())):
		r.skip(keptRole)
	case !u.replace && r.isNew() && slices.ContainsFunc(u.rd.Schema().Permissions, isOwnRole):
		r.skip(keptSetting)
	}
	return nil
}

// followParent keeps a record with its parent, which may have failed, or may have been moved or deleted here.
func (u *updater) followParent(r *row) error {
	f, next := u.e.Field(u.e.Parent), r.versions[len(r.versions)-1]
	if f == nil || next.Deleted || next.Value(f.ID).IsNull() || f.Target == u.e.Name {
		return nil
	}
	target, id := u.codec.schema.Entity(f.Target), next.Value(f.ID).Link()
	parent, err := u.rd.Record(target.ID, id)
	switch {
	case (parent == nil || parent.ImportUndone()) && (u.e.Owned || u.failed[id]):
		r.fail(&crm.Error{Code: crm.CodeDependsOn, Item: f.Name, Message: fmt.Sprintf("its parent %s was not imported", id)})
	case parent == nil:
	case parent.Deleted && u.e.Owned && !parent.Stamp.Loaded():
		r.skip(keptDeleted)
	case !parent.Deleted && (parent.Root == next.Root || u.e.Owned || u.merged[next.Root]) && u.e.Home == crm.HomeRoot:
		for _, v := range r.versions {
			v.Territory, v.Root = parent.Territory, parent.Root
		}
	}
	return err
}

// checkIssued refuses a change to the content of a document that was issued before this import.
func (u *updater) checkIssued(r *row) error {
	next, old := r.versions[len(r.versions)-1], r.stored
	if old == nil || old.ImportUndone() {
		old = &crm.Record{Deleted: true}
	}
	subject := old
	switch u.e.ID {
	case catalog.Invoice, catalog.CreditNote:
		if r.isNew() {
			return nil
		}
	case catalog.InvoiceLine, catalog.CreditNoteLine:
		if subject = next; old.Deleted && next.Deleted {
			return nil
		}
		if arriving, err := u.arrivesWithDocument(r, next); arriving || err != nil {
			return err
		}
	default:
		return nil
	}
	for _, f := range u.e.Fields {
		byMergeOrErasure := f.Kind == crm.Link && !old.Value(f.ID).IsNull() || isCleaned(next, f) || next.Erased()
		isVoided := f.Name == field.Status && next.Value(f.ID).Str() == "void"
		if old.Deleted == next.Deleted && old.Value(f.ID).Equal(next.Value(f.ID)) || byMergeOrErasure || isVoided {
			continue
		}
		if locked, err := invariant.Locked(u.rd.Record, u.codec.schema, subject, f); locked || err != nil {
			r.fail(&crm.Error{Code: crm.CodeIssued, Item: f.Name, Message: "the document was issued here with other content, which cannot change"})
			return err
		}
	}
	return nil
}

func isCleaned(r *crm.Record, f *crm.Field) bool {
	return slices.Contains(r.Value(crm.FieldCleaned).Set(), fmt.Sprint(f.ID))
}

// arrivesWithDocument reports whether this archive has set the status of a line's document since the line was stored.
func (u *updater) arrivesWithDocument(r *row, line *crm.Record) (bool, error) {
	f := u.e.Field(u.e.Parent)
	documents := u.codec.schema.Entity(f.Target)
	doc, err := u.rd.Record(documents.ID, line.Value(f.ID).Link())
	if doc == nil || doc.Deleted {
		return true, err
	}
	status := cmp.Or(documents.Row(doc).Cell(field.Status), &crm.Cell{}).Stamp
	return archiveOf(doc) == u.archiveID && status.Loaded() && (r.isNew() || r.stored.Stamp.Rev < status.Rev), nil
}

// checkUnique refuses a row before any of its earlier versions is stored, for which the masters do not check this.
func (u *updater) checkUnique(r *row) error {
	next := r.versions[len(r.versions)-1]
	for _, f := range u.e.Fields {
		if !f.Unique || next.Deleted {
			continue
		}
		for other, err := range u.rd.Having(u.e, f, next.Value(f.ID)) {
			if err != nil {
				return err
			}
			mayChange := u.isSourceOf(other) && other.Cell(f.ID).Stamp.Loaded() && archiveOf(other) <= u.archiveID || u.replace && isDefault(other)
			if other.ID != next.ID && !mayChange {
				r.fail(&crm.Error{Code: crm.CodeDuplicateKey, Item: f.Name,
					Message: fmt.Sprintf("%q is taken by %s %s", crm.Clip(next.Value(f.ID).String()), u.e.Name, other.ID)})
			}
		}
	}
	return nil
}

// disabledByImport is why an imported workflow is disabled.
const disabledByImport = "it was imported; enable it when the other cluster no longer runs it"

// deactivate changes v, the last version of a row, so that it sends nothing and overrides no setting that is kept.
func (u *updater) deactivate(r *row, v *crm.Record) {
	isLoaded := func(name string, values ...string) bool {
		c := u.e.Row(v).Cell(name)
		return c != nil && c.Stamp.Loaded() && !c.Value.IsNull() && (values == nil || slices.Contains(values, c.Value.String()))
	}
	// The value counts as this cluster's own, so that only a later edit in the archive's cluster replaces it.
	set := func(name string, value crm.Value) {
		f := u.e.Field(name)
		at := cmp.Or(v.Cell(f.ID), v.Cell(crm.FieldCreatedAt)).Stamp.HLC
		v.SetCell(crm.Cell{Field: f.ID, Value: value, Stamp: crm.Stamp{HLC: at, Node: u.self, Actor: u.env.Caller.Actor}})
		if u.e.ID != crm.EntityWorkflow && u.e.ID != crm.EntityErasure { // the plan says so
			r.notice = &crm.Error{Code: crm.CodeConflict, Item: name,
				Message: fmt.Sprintf("it was set to %q, so that the record has no effect until you review it", value)}
		}
	}
	if u.e.ID == catalog.Campaign && isLoaded(field.TestTo) {
		set(field.TestTo, crm.Value{})
	}
	switch id := u.e.ID; {
	case v.Cell(crm.FieldCreatedAt) == nil:
	case id == catalog.Activity && isLoaded(field.Delivery, catalog.DeliveryQueued):
		set(field.Delivery, crm.ChoiceValue(catalog.DeliveryDraft))
	case id == crm.EntityErasure && isLoaded(field.Searching, "true"): // only the other cluster has the identifiers
		set(field.Searching, crm.BoolValue(false))
	case id == catalog.Campaign &&
		(isLoaded(field.Status, "sending") || isLoaded(field.Status, "scheduled", "paused") && isLoaded(field.StartedAt)):
		set(field.FinishedAt, crm.InstantValue(u.ExportedAt))
		set(field.Status, crm.ChoiceValue("cancelled")) // without its claims, it could write to an address twice
	case id == catalog.Campaign && isLoaded(field.Status, "scheduled"):
		set(field.Status, crm.ChoiceValue("paused"))
	case id == crm.EntityWorkflow && v.Cell(crm.WorkflowDisabled) == nil:
		set(field.Disabled, crm.TextValue(disabledByImport))
	case u.replace || !r.isNew() || v.Deleted:
	case id == catalog.RetentionRule && isLoaded(field.Active, "true") && !isLoaded(field.Action, "keep"),
		id == crm.EntityRule && !isLoaded(field.Active, "false"):
		set(field.Active, crm.BoolValue(false))
	case u.e.OptionSource && u.e.Field(field.IsDefault) != nil && isLoaded(field.IsDefault, "true"):
		set(field.IsDefault, crm.BoolValue(false))
	}
}
