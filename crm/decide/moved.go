package decide

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// placeRejection moves the review item of a refused edit from the author's territory to the account's territory,
// if the users there must resolve it. That is the case if the author's site no longer holds the account, if the
// edit changes an issued document, or if it depends on such an edit. The item for an edit of several accounts
// stays in the author's territory, because other sites may not be allowed to hold all of its values.
func placeRejection(d *decider, item *crm.Record, rej *rejection) error {
	if d.env.Rev == crm.Pending || !rej.held && rej.reason.Code != crm.CodeTerritory && rej.dependsOn.IsZero() {
		return nil
	}
	id, err := commonRoot(d)
	if id.IsZero() || err != nil {
		return err
	}
	root, err := rootRecord(d, id)
	if root == nil || root.Deleted || err != nil {
		return err
	}
	follows := rej.held || d.checkWritable(d.Schema().EntityByID(root.Entity), root.Territory) != nil
	if !rej.dependsOn.IsZero() {
		cause, err := d.Record(crm.EntityReview, rej.dependsOn)
		if err != nil {
			return err
		}
		follows = cause != nil && cause.Root == id
	}
	if follows {
		item.Root, item.Territory = id, root.Territory
		d.setField(item, crm.ReviewAccount, crm.LinkValue(id))
	}
	return nil
}

// commonRoot returns the root shared by the records of all ops, including new records, or zero if they do not
// share one.
func commonRoot(d *decider) (root crm.RecordID, err error) {
	named := map[crm.RecordRef]bool{} // the records of the earlier ops
	rootOf := func(e *crm.Entity, id crm.RecordID) (crm.RecordID, error) {
		if e != nil && named[e.Ref(id)] {
			return root, nil
		}
		return storedRoot(d, e, id)
	}
	for i := range d.m.Ops {
		op := &d.m.Ops[i]
		e := d.Schema().EntityByID(op.Entity)
		own, err := rootOf(e, op.Record)
		if own.IsZero() && err == nil {
			own, err = rootOf(placingRecord(d.Schema(), e, op))
		}
		if own.IsZero() || i > 0 && own != root || err != nil {
			return crm.RecordID{}, err
		}
		root, named[op.Ref()] = own, true
	}
	return root, nil
}

// placingRecord returns the record that determines the root of the record that op creates. That is its parent or, if
// it has none, a sibling that it links to, such as a payment's invoice, or else the record that it is attached to. The
// entity is nil if there is none.
func placingRecord(s *crm.Schema, e *crm.Entity, op *crm.Op) (*crm.Entity, crm.RecordID) {
	if e == nil || e.Parent == "" || !op.Kind.MayCreate() {
		return nil, crm.RecordID{}
	}
	draft := op.Draft()
	if f := e.Field(e.Parent); !draft.Value(f.ID).IsNull() {
		return s.Entity(f.Target), draft.Value(f.ID).Link()
	}
	for _, f := range e.Fields {
		if target := s.Entity(f.Target); target != nil && target.Parent == e.Parent && !draft.Value(f.ID).IsNull() {
			return target, draft.Value(f.ID).Link()
		}
	}
	if entity, record := e.Field(field.Entity), e.Field(field.Record); entity != nil && record != nil && record.Immutable {
		if id, err := crm.ParseRecordID(draft.Value(record.ID).Str()); err == nil {
			return s.Entity(draft.Value(entity.ID).Str()), id
		}
	}
	return nil, crm.RecordID{}
}

// storedRoot returns the root of a record. If the record's creation was rejected, it returns the root of the
// review item for that rejection.
func storedRoot(d *decider, e *crm.Entity, id crm.RecordID) (crm.RecordID, error) {
	if e == nil {
		return crm.RecordID{}, nil
	}
	r, err := d.Record(e.ID, id)
	if r == nil && err == nil {
		var refused bool
		if id, refused, err = d.Refused(e.Ref(id)); refused && err == nil {
			r, err = d.Record(crm.EntityReview, id)
		}
	}
	if r == nil || err != nil {
		return crm.RecordID{}, err
	}
	return r.Root, nil
}

// rootRecord returns the stored root with the ID, or nil if there is none.
func rootRecord(d *decider, id crm.RecordID) (*crm.Record, error) {
	for _, e := range d.Schema().Entities {
		if !isRoot(e) {
			continue
		}
		if r, err := d.Record(e.ID, id); r != nil || err != nil {
			return r, err
		}
	}
	return nil, nil
}

// groupTerritoryRejection makes one dispute of a node's edits that were rejected because its site no longer holds the
// account. It returns a notice for the author if item was moved to the account's territory and is the author's first open
// entry of the dispute. Otherwise it returns nil.
func groupTerritoryRejection(d *decider, item *crm.Record) (notice *crm.Record, err error) {
	root := item.Root
	if root.IsZero() {
		if root, err = unheldRoot(d); root.IsZero() || err != nil {
			return nil, err
		}
	}
	d.setField(item, crm.ReviewAccount, crm.LinkValue(root))
	if err := explainMove(d, item, root); err != nil {
		return nil, err
	}
	contained, err := namesOnlyHeldRecords(d, root)
	if err != nil {
		return nil, err
	}
	if contained && changesOnlyBusinessData(d) {
		d.setField(item, crm.ReviewDispute, crm.DisputeMoved.Key(uint64(d.m.Node), root, item.Root))
	}
	if item.Root.IsZero() {
		return nil, nil
	}
	key := crm.DisputeNotice.Key(uint64(d.m.Node), root, d.m.Actor)
	for earlier, err := range crm.EntriesWithKey(d.View, key) {
		if err != nil {
			return nil, err
		}
		cause, err := d.Record(crm.EntityReview, earlier.Value(crm.ReviewDependsOn).Link())
		if err != nil || cause != nil && cause.Value(crm.ReviewStatus).Str() == "open" {
			return nil, err
		}
	}
	notice = d.newReview(crm.KindNotice, -1, nil)
	d.setField(notice, crm.ReviewDispute, key)
	d.setSubject(notice, &d.m.Ops[0])
	d.setField(notice, crm.ReviewMessage, crm.TextValue(item.Value(crm.ReviewMessage).Str()+". Your later edits of the related records await review too"))
	d.setField(notice, crm.ReviewDependsOn, crm.LinkValue(item.ID))
	return notice, nil
}

// explainMove sets the item's message, which names the edited record and says who can apply the edit. The name
// comes from what the author's node entered, because its site is no longer allowed to read the record.
func explainMove(d *decider, item *crm.Record, root crm.RecordID) error {
	op := &d.m.Ops[0]
	e := d.Schema().EntityByID(op.Entity)
	r, err := rootRecord(d, root)
	if e == nil || r == nil || err != nil || item.Value(crm.ReviewMessage).Str() == erasedMessage {
		return err
	}
	stored, err := d.Record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	known := op.Draft()
	if stored != nil {
		for _, c := range stored.Cells {
			if c.Stamp.Node == d.m.Node && known.Cell(c.Field) == nil {
				known.SetCell(c)
			}
		}
	}
	moved, who := "its "+d.Schema().EntityByID(r.Entity).Name, "head office"
	if op.Ref() == r.Ref() {
		moved = "it"
	}
	if !item.Root.IsZero() {
		who = "head office or a site that holds " + moved
	}
	title := cmp.Or(crm.Clip(e.TitleOf(known)), op.Record.String())
	message := fmt.Sprintf("%s %s was not saved, because %s is not in the territories of the site where the edit was made; "+
		"%s can apply the edit", e.Label, title, moved, who)
	d.setField(item, crm.ReviewMessage, crm.TextValue(message))
	return nil
}

// closeMoveNotices closes the author's notice about a territory rejection when the mutation resolves the
// rejection's review item.
func closeMoveNotices(d *decider, item *crm.Record) error {
	if item.Value(crm.ReviewCode).Str() != string(crm.CodeTerritory) || item.Value(crm.ReviewStatus).Str() != "resolved" {
		return nil
	}
	e := d.Schema().EntityByID(crm.EntityReview)
	for other, err := range d.Children(crm.Child{Entity: e, Field: e.FieldByID(crm.ReviewDependsOn)}, item.ID) {
		if err != nil {
			return err
		}
		if other.Value(crm.ReviewKind).Str() == crm.KindNotice && other.Value(crm.ReviewStatus).Str() == "open" {
			(&Draft{d}).CloseCollision(other)
		}
	}
	return nil
}

// unheldRoot returns the root of the first record of the mutation that the author's site may not write, or
// zero if there is none.
func unheldRoot(d *decider) (crm.RecordID, error) {
	if d.env.Rev == crm.Pending { // a replica does not have the account any more
		return crm.RecordID{}, nil
	}
	for _, op := range d.m.Ops {
		e, r := d.Schema().EntityByID(op.Entity), d.working[op.Ref()]
		if e == nil {
			continue
		}
		if r == nil {
			var err error
			if r, err = d.Record(op.Entity, op.Record); err != nil {
				return crm.RecordID{}, err
			}
		}
		if r != nil && d.checkWritable(e, r.Territory) != nil {
			return r.Root, nil
		}
	}
	return crm.RecordID{}, nil
}
