package access

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// CheckLinks returns an error with crm.CodeNotFound if ops set a new link to a record that the actor cannot
// read or that is not in the View. The error is the same in both cases. ops must be a whole edit, because they
// may link to records that they create.
//
// A record inherits values from the records that it links to and changes their totals, so a link would
// disclose and change a hidden record.
func (s *Scope) CheckLinks(ops []crm.Op) error {
	_, denied, err := s.checkLinks(ops)
	if denied != nil {
		return denied
	}
	return err
}

// checkLinks is CheckLinks. It also returns the op that has the denied link.
func (s *Scope) checkLinks(ops []crm.Op) (*crm.Op, *crm.Error, error) {
	allowed := map[crm.RecordRef]bool{}
	for i := range ops {
		if ops[i].Kind.MayCreate() { // if the record exists, the op needs permission to edit it
			allowed[ops[i].Ref()] = true
		}
	}
	for i := range ops {
		for l := range decide.LinksOf(s.view.Schema(), &ops[i]) {
			if allowed[l.Ref()] {
				continue
			}
			ok, err := s.mayLinkTo(l)
			if allowed[l.Ref()] = ok; !ok && err == nil {
				ok, err = l.Exists(s.view, ops, func(r *crm.Record) (bool, error) { return s.CanRead(rowOf(r)) })
			}
			if err != nil {
				return nil, nil, err
			}
			if !ok {
				return l.Op, &crm.Error{Code: crm.CodeNotFound, Item: l.Target.Name, Message: "no record " + l.ID.String()}, nil
			}
		}
	}
	return nil, nil, nil
}

// mayLinkTo reports whether the actor may set a new link to l's target.
func (s *Scope) mayLinkTo(l decide.Link) (bool, error) {
	if s.isActor(l.Ref()) {
		return true, nil
	}
	target, err := s.targetRecord(&crm.Op{Entity: l.Target.ID, Record: l.ID})
	if err != nil {
		return false, err
	}
	if target == nil { // if its creation was rejected, Decide reports that and links the two review items
		_, refused, err := s.view.Refused(l.Ref())
		return refused, err
	}
	return s.CanRead(rowOf(target))
}

// authorizeLinks runs CheckLinks at the masters, which check a branch's edit again. A replica skips it: the links
// are already checked there, and reading their targets would cause needless rebases when they change.
func (s *Scope) authorizeLinks(d *decide.Draft) error {
	if d.Optimistic() {
		return nil
	}
	op, denied, err := s.checkLinks(d.Mutation().Ops)
	if denied == nil || err != nil {
		return err
	}
	r, err := d.Record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	if r == nil {
		r = op.Draft()
	}
	return s.refuse(d, r, denied)
}

// textReferences lists the entities whose records affect another record, which they identify by the text fields
// "entity" and "record".
var textReferences = map[string]bool{"share": true, "file": true, "dismissed_duplicate": true}

// checkBranchReferences refuses a branch's change to a share, file or dismissed duplicate of a record that its
// site does not hold. With a share, the branch could let its users read that record at a master.
func checkBranchReferences(d *decide.Draft) error {
	if d.AtMaster() || d.Optimistic() {
		return nil
	}
	ops := d.Mutation().Ops
	for i := range ops {
		e := d.Schema().EntityByID(ops[i].Entity)
		if e == nil || !textReferences[e.Name] || e.Field(field.Entity) == nil || e.Field(field.Record) == nil {
			continue
		}
		r, err := d.Record(e.ID, ops[i].Record)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}
		targetEntity, id, parseErr := d.Schema().ParseSubject(e.Row(r).Text(field.Entity) + ":" + e.Row(r).Text(field.Record))
		if parseErr != nil {
			continue
		}
		target, err := d.Record(targetEntity.ID, id)
		if err != nil {
			return err
		}
		// A share of a missing record would take effect if another site later created that ID, as an import can.
		if target != nil && !d.Writable(target) || target == nil && e.Name == "share" && !r.Deleted {
			const message = "its record is not in the territories of the site where the edit was made; " +
				"head office can apply the edit"
			return d.Refuse(&crm.Error{Code: crm.CodeTerritory, Item: e.Name, Message: message})
		}
	}
	return nil
}
