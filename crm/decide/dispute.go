package decide

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// PermissionsRule names the rule that an edit violates if its author's roles do not allow it.
const PermissionsRule = "permissions"

// joinDispute makes entry a part of the dispute about its record and, if it names one, its field.
func (rl *reviewList) joinDispute(entry *crm.Record, kind crm.DisputeKind) {
	rl.setField(entry, crm.ReviewDispute, kind.Key(subjectRefOf(entry), entry.Value(crm.ReviewField).Str()))
}

// joinBlocked groups entry with the node's other edits of r that are held for the same cause. The batch of an import
// remains an item by itself, because the import retries its rows.
func (rl *reviewList) joinBlocked(entry, r *crm.Record, cause string) {
	if !crm.IsImportIntent(rl.m.Intent) {
		rl.setField(entry, crm.ReviewDispute, crm.DisputeBlocked.Key(uint64(rl.m.Node), uint64(r.Entity), r.ID, cause))
	}
}

// markRepairable lets later edits find an entry that they can repair, without reading the record's other entries.
func (rl *reviewList) markRepairable(entry *crm.Record) {
	if !entry.Value(crm.ReviewInvariant).IsNull() || offersOnly(entry, crm.OpRestore) || offersOnly(entry, crm.OpDelete) {
		rl.setField(entry, crm.ReviewRepairable, entry.Value(crm.ReviewRecord))
	}
}

// groupRejection adds the entry of a branch's refused edit to the dispute that caused the refusal, if there is one.
func groupRejection(d *decider, entry *crm.Record, rej *rejection) error {
	if d.env.AtMaster || !changesOnlyBusinessData(d) {
		return nil
	}
	cause, err := causeOf(d, rej)
	if err != nil {
		return err
	}
	if cause != nil && crm.DisputeKindOf(cause) == crm.DisputeMoved && cause.Root == entry.Root {
		contained, err := namesOnlyHeldRecords(d, cmp.Or(cause.Root, cause.Value(crm.ReviewAccount).Link()))
		if contained {
			d.setField(entry, crm.ReviewDispute, cause.Value(crm.ReviewDispute))
		}
		return err
	}
	if held, err := namesOnlyHeldRecords(d, crm.RecordID{}); !held || err != nil {
		return err
	}
	dismissed, err := isAuthorDismissed(d)
	switch {
	case cause != nil && crm.DisputeKindOf(cause) == crm.DisputeWork:
		d.setField(entry, crm.ReviewDispute, cause.Value(crm.ReviewDispute))
	case dismissed, rej.shouldPark() && rej.rule != nil && rej.rule.Name == PermissionsRule:
		d.setField(entry, crm.ReviewDispute, crm.WorkKey(d.m.Node, d.m.Actor))
	case rej.reason.Code == crm.CodeDeleted && len(d.m.Ops) == 1:
		d.joinDispute(entry, crm.DisputeDeleted)
	case cause != nil && crm.DisputeKindOf(cause) == crm.DisputeBlocked && cause.Root == entry.Root:
		d.setField(entry, crm.ReviewDispute, cause.Value(crm.ReviewDispute))
	case rej.held:
		d.joinBlocked(entry, rej.record, "issued")
	case rej.shouldPark() && rej.record != nil:
		d.joinBlocked(entry, rej.record, "rule "+rej.rule.Name)
	}
	return err
}

// changesOnlyBusinessData reports whether the edit may be a part of a larger review item. A reviewer applies such an
// item with their own permissions and without reading each edit, so it must not hide a change of access or settings.
func changesOnlyBusinessData(d *decider) bool {
	return len(d.m.Ops) > 0 && !slices.ContainsFunc(d.m.Ops, func(op crm.Op) bool {
		return !d.Schema().EntityByID(op.Entity).IsBusinessData()
	})
}

// namesOnlyHeldRecords reports whether every op passes staysInHeldTerritories.
func namesOnlyHeldRecords(d *decider, movedRoot crm.RecordID) (bool, error) {
	for i := range d.m.Ops {
		if stays, err := staysInHeldTerritories(d, &d.m.Ops[i], movedRoot); !stays || err != nil {
			return false, err
		}
	}
	return true, nil
}

// staysInHeldTerritories reports whether the author's site holds every stored record that op changes or refers to, and the
// territory that it sets. The records of movedRoot, which may be zero, count as held unless op moves or merges them.
func staysInHeldTerritories(d *decider, op *crm.Op, movedRoot crm.RecordID) (bool, error) {
	e := d.Schema().EntityByID(op.Entity)
	if e == nil {
		return false, nil
	}
	row := e.Row(op.Draft())
	moves := row.Has(field.Territory) || row.Has(e.Parent) || !op.MergeSurvivorID().IsZero()
	for _, ref := range NamedRecords(d.Schema(), op) {
		r, err := d.Record(ref.Entity, ref.ID)
		if err != nil {
			return false, err
		}
		if r != nil && !(&Draft{d}).Writable(r) && (movedRoot.IsZero() || r.Root != movedRoot || moves && ref == op.Ref()) {
			return false, nil
		}
	}
	return PlacesWithin(d.View, op, func(t crm.TerritoryID) bool { return d.checkHeld(e, t) == nil })
}

// PlacesWithin reports whether op leaves its record's territory field alone, or sets it to a held territory. It reports
// false for an unknown territory, and for a move into or out of the shared one, which changes what every branch receives.
func PlacesWithin(v crm.View, op *crm.Op, isHeld func(crm.TerritoryID) bool) (bool, error) {
	e := v.Schema().EntityByID(op.Entity)
	code := e.Row(op.Draft()).Value(territoryField)
	if code.IsNull() || e.Parent != "" || e.Home != crm.HomeRoot {
		return true, nil
	}
	to, exists, err := v.TerritoryByCode(code.Str())
	if !exists || err != nil {
		return false, err
	}
	r, err := v.Record(op.Entity, op.Record)
	if r != nil && r.Territory == crm.Shared {
		return to == crm.Shared, err
	}
	return to != crm.Shared && isHeld(to), err
}

// NamedRecords returns the record that op changes, and those that it refers to by a link, a merge or text fields.
func NamedRecords(s *crm.Schema, op *crm.Op) []crm.RecordRef {
	refs := []crm.RecordRef{op.Ref()}
	if id := op.MergeSurvivorID(); !id.IsZero() {
		refs = append(refs, crm.RecordRef{Entity: op.Entity, ID: id})
	}
	for l := range LinksOf(s, op) {
		refs = append(refs, l.Ref())
	}
	if e := s.EntityByID(op.Entity); e != nil {
		row := e.Row(op.Draft())
		if target, id, err := s.ParseSubject(row.Text(field.Entity) + ":" + row.Text(field.Record)); err == nil {
			refs = append(refs, target.Ref(id))
		}
	}
	return refs
}

// causeOf returns the entry of the node's earlier edit without which this one fails, or nil if none is known.
func causeOf(d *decider, rej *rejection) (*crm.Record, error) {
	isOwn := func(entry *crm.Record) bool { return entry.Value(crm.ReviewNode).Int() == int64(d.m.Node) }
	if !rej.dependsOn.IsZero() {
		cause, err := d.Record(crm.EntityReview, rej.dependsOn)
		if cause == nil || !isOwn(cause) {
			return nil, err
		}
		return cause, nil
	}
	if d.env.Rev == crm.Pending || d.Schema().EntityByID(rej.guarded.Entity) == nil {
		return nil, nil
	}
	budget := 100 // many failed guards on one record must not take quadratic time
	for entry, err := range crm.ReviewsAbout(d.View, rej.guarded) {
		if err != nil || isOwn(entry) && crm.DisputeKindOf(entry) == crm.DisputeWork && entry.Value(crm.ReviewStatus).Str() == "open" {
			return entry, err
		}
		if budget--; budget == 0 {
			break
		}
	}
	return nil, nil
}

// isAuthorDismissed reports whether the edit's author is a deactivated user.
func isAuthorDismissed(d *decider) (bool, error) {
	users := d.Schema().Entity("user")
	if users == nil || users.Field(field.Email) == nil || !users.Field(field.Email).Unique || !strings.Contains(d.m.Actor, "@") {
		return false, nil
	}
	user, err := (&Draft{d}).Lookup(users, users.Field(field.Email), crm.EmailValue(d.m.Actor))
	return users.Row(user).Value(field.Active).Equal(crm.BoolValue(false)), err
}

// appliedEntry returns the entry whose edit the mutation applies, or nil.
func appliedEntry(d *decider) (*crm.Record, error) {
	for _, g := range d.m.Guards {
		if g.Entity == crm.EntityReview && crm.IsApplyIntent(d.m.Intent) {
			return d.Record(g.Entity, g.Record)
		}
	}
	return nil, nil
}

// enteredStamp says who entered the mutation's values, and where. For a held edit, that is its author and not the
// reviewer. A branch cannot attribute a value to another node.
func enteredStamp(d *decider) (crm.Stamp, error) {
	entry, err := appliedEntry(d)
	if entry == nil {
		return d.stamp, err
	}
	s, node := d.stamp, crm.NodeID(entry.Value(crm.ReviewNode).Int())
	if d.env.AtMaster || node == s.Node {
		s.Actor, s.Node, s.Seq = entry.Value(crm.ReviewActor).Str(), node, crm.Seq(entry.Value(crm.ReviewSeq).Int())
		s.HLC = crm.NewHLC(entry.Value(crm.FieldCreatedAt).Int())
	}
	return s, err
}
