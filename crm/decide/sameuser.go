package decide

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A sameUser handles a user whom a branch added while the email address was added elsewhere. The two become one, but
// not by an ordinary merge, which would give the first user the roles and password that the branch chose. Only a merge
// record is written, so links to the branch's user lead to the first one.
type sameUser struct {
	*decider
	users *crm.Entity
}

// unifyUsers merges such users, and removes from the mutation what must not reach the first user. That also applies to
// the later edits that the branch made before it learned of the merge.
func unifyUsers(d *decider) error {
	u := sameUser{d, d.Schema().Entity("user")}
	isAboutUser := func(op crm.Op) bool { return op.Entity == u.users.ID || op.Entity == crm.EntityCredential }
	if d.env.AtMaster || d.env.Matcher == nil || u.users == nil || !slices.ContainsFunc(d.m.Ops, isAboutUser) {
		return nil
	}
	m, affected := *d.m, false
	m.Ops = nil
	for _, op := range d.m.Ops {
		first, err := u.firstUser(&op)
		if err != nil {
			return err
		}
		affected = affected || first != nil
		if first == nil {
			m.Ops = append(m.Ops, op)
		} else if op.Record, op.Cells = first.ID, u.keptCells(&op); len(op.Cells) > 0 {
			m.Ops = append(m.Ops, op)
		}
	}
	if affected { // the branch's invitation and password were never stored, so they cannot be used up or replaced
		m.Ops = slices.DeleteFunc(m.Ops, func(op crm.Op) bool { return op.Entity == crm.EntityCredential })
		m.Guards = slices.DeleteFunc(slices.Clone(m.Guards), func(g crm.Guard) bool { return g.Entity == crm.EntityCredential })
		d.m = &m
		d.raiseOutcome(crm.Merged, "", "")
	}
	return nil
}

// firstUser returns the user who replaces the one that op creates, edits or gives a credential, or nil.
func (u sameUser) firstUser(op *crm.Op) (*crm.Record, error) {
	id := op.Record
	switch {
	case op.Entity == crm.EntityCredential && op.Kind == crm.OpCreate:
		id, _ = crm.ParseRecordID(op.Draft().Value(crm.CredentialUser).Str()) // no user has the zero ID
	case op.Entity != u.users.ID, len(op.Cells) == 0, !op.MergeSurvivorID().IsZero():
		return nil, nil
	}
	merge, err := u.record(crm.EntityMerge, crm.MergeID(u.users.ID, id))
	switch {
	case err != nil:
		return nil, err
	case merge == nil && op.Entity == u.users.ID && op.Kind == crm.OpCreate:
		return u.mergeNewUser(op)
	case merge == nil || creationNode(merge) != u.m.Node: // a branch cannot merge users in any other way
		return nil, nil
	}
	return u.merges.survivor(u.users.ID, id)
}

func creationNode(r *crm.Record) crm.NodeID {
	if c := r.Cell(crm.FieldCreatedAt); c != nil {
		return c.Stamp.Node
	}
	return 0
}

// keptCells returns the values of op that apply to the first user, who is then subject to the usual permissions.
func (u sameUser) keptCells(op *crm.Op) []crm.Input {
	if op.Kind.MayCreate() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool {
		f := u.users.FieldByID(c.Field)
		return f != nil && (f.Name == field.Roles || f.Name == field.SignedOut)
	})
}

// mergeNewUser merges the user that op creates into the one who has the address, and returns that one. It returns nil
// if there is none, or if the author's node knew of them.
func (u sameUser) mergeNewUser(op *crm.Op) (*crm.Record, error) {
	row, email := u.users.Row(op.Draft()), u.users.Field(field.Email)
	// A derived ID is predictable, and a merge record for it would redirect a later import of someone else.
	if email == nil || !email.Unique || !row.Has(field.Email) || op.Record.IsDerived() {
		return nil, nil
	}
	if old, err := u.record(u.users.ID, op.Record); old != nil || err != nil {
		return nil, err
	}
	source := &crm.Record{Entity: u.users.ID, ID: op.Record, Territory: crm.Shared}
	u.put(source, crm.FieldCreatedAt, crm.InstantMillis(u.env.HLC.Millis()))
	u.put(source, crm.FieldCreatedBy, crm.TextValue(u.m.Actor))
	for _, c := range op.Cells {
		f := u.users.FieldByID(c.Field)
		if f == nil || f.Check(c.Value) != nil {
			return nil, nil
		}
		if f == email || slices.Contains(u.users.Title, f.Name) {
			u.put(source, f.ID, c.Value)
		}
	}
	first, err := (&Draft{u.decider}).Lookup(u.users, email, row.Value(field.Email))
	if first == nil || err != nil || u.nodeSaw(first.Cell(email.ID).Stamp) && u.nodeHadRestore(first) {
		return nil, err
	}
	merge, err := u.merges.newMergeRecord(u.users, source, first)
	if err != nil {
		return nil, err
	}
	u.place(merge, first.Root, first.Territory)
	const format = "%s added the user %s, who had also been added elsewhere. The first user keeps their password and roles, " +
		"and gets the work done at the branch." +
		" The password that was set at the branch no longer works, so the user may need a new invitation."
	subject := fmt.Sprintf("%s (%s)", row.Text(field.Email), u.env.Site)
	if dr := (&Draft{u.decider}); !dr.Optimistic() {
		message := fmt.Sprintf(format, u.m.Actor, subject)
		dr.AlertAdmins(crm.CodeUserChangedAtSite, first, message)
		notifyAuthor(u.decider, crm.CodeUserChangedAtSite, first, message)
	}
	return first, nil
}
