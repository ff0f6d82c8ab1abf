package decide

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// groupTerritoryRejection links the review item of an edit in a territory that its site no longer holds to
// the oldest open item of the same node and account. Head office can then apply all that a branch did for
// an account that moved away in one step, and in the original order.
func groupTerritoryRejection(d *decider, item *crm.Record) error {
	root, err := unheldRoot(d)
	if root.IsZero() || err != nil {
		return err
	}
	d.setField(item, crm.ReviewAccount, crm.LinkValue(root))
	if err := explainMove(d, item, root); err != nil {
		return err
	}
	var first *crm.Record
	e := d.Schema().EntityByID(crm.EntityReview)
	for other, err := range d.Having(e, e.FieldByID(crm.ReviewAccount), crm.LinkValue(root)) {
		if err != nil {
			return err
		}
		same := func(f crm.FieldID) bool { return other.Value(f).Equal(item.Value(f)) }
		if same(crm.ReviewCode) && same(crm.ReviewNode) && same(crm.ReviewStatus) && (first == nil || other.Value(crm.ReviewSeq).Int() < first.Value(crm.ReviewSeq).Int()) {
			first = other
		}
	}
	if first != nil {
		d.setField(item, crm.ReviewDependsOn, crm.LinkValue(first.ID))
	}
	return nil
}

// explainMove makes the item's message name its record and say who can apply the edit. The name comes from
// the edit itself, because the item stays at a site that may no longer read the record.
func explainMove(d *decider, item *crm.Record, root crm.RecordID) error {
	op := &d.m.Ops[0]
	e := d.Schema().EntityByID(op.Entity)
	if e == nil || item.Value(crm.ReviewMessage).Str() == erasedMessage {
		return nil
	}
	for _, rootEntity := range d.Schema().Entities {
		if rootEntity.Parent != "" || rootEntity.Field(territoryField) == nil {
			continue
		}
		r, err := d.Record(rootEntity.ID, root)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}
		moved := "its " + rootEntity.Name
		if op.Record == root {
			moved = "it"
		}
		d.setField(item, crm.ReviewMessage, crm.TextValue(fmt.Sprintf("%s %s was not saved, because %s has moved to a territory that the site does not hold, or the site has lost the territory; head office can apply the edit",
			e.Label, cmp.Or(crm.Clip(e.TitleOf(op.Draft())), op.Record.String()), moved)))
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
		e, r := d.Schema().EntityByID(op.Entity), d.working[op.Record]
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
