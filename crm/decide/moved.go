package decide

import "github.com/tradepost-crm/tradepost/crm"

// groupTerritoryRejection links the review item of an edit in a territory that its site no longer holds to
// the oldest open item of the same node and account. Head office can then apply all that a branch did for
// an account that moved away in one step, and in the original order.
func groupTerritoryRejection(d *decider, item *crm.Record) error {
	root, err := unheldRoot(d)
	if root.IsZero() || err != nil {
		return err
	}
	d.setField(item, crm.ReviewAccount, crm.LinkValue(root))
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
