package crm

import (
	"slices"
)

// permitted judges an op on a record of the cluster itself. A node may tell of
// its own purges, and where it is reached. An attention record is evidence:
// people only close it.
func (d *decider) permitted(e *Entity, op *Op) error {
	switch {
	case !e.System, e.ID == EntityCredential: // whose rights are asked for
		return nil
	case e.ID == EntityAttention:
		closes := func(c Input) bool { return c.Field == AttentionStatus || c.Field == AttentionResolved }
		if op.Kind == OpPatch && !slices.ContainsFunc(op.Cells, func(c Input) bool { return !closes(c) }) || d.noticed(op) {
			return nil
		}
		return reject(CodeForbidden, e.Name, "it tells what happened to an edit: only its status and resolution can change")
	case e.ID == EntityErasure:
		return d.evident(e, op)
	case d.env.Admin, e.ID == EntityEmergency: // whoever has a right to it
		return nil
	case e.ID == EntityPurge:
		foreign := func(c Input) bool { return c.Field == PurgeNode && !c.Value.Equal(IntegerValue(int64(d.m.Node))) }
		if op.Kind == OpCreate && !slices.ContainsFunc(op.Cells, foreign) {
			return nil
		}
		return reject(CodeForbidden, e.Name, "a node proves its own purges, once each")
	case e.ID == EntityNode:
		own, err := d.announces(op)
		if own || err != nil {
			return err
		}
	}
	return reject(CodeForbidden, e.Name, "only a master changes the cluster's own records: run the command against a master")
}

// announces reports whether the op sets nothing but addresses, the head of its log, the
// version that it speaks and its answer to a drain or a restart, in the record of the author's node.
func (d *decider) announces(op *Op) (bool, error) {
	other := func(c Input) bool {
		return c.Field != NodeSync && c.Field != NodeHTTP && c.Field != NodeWitness && c.Field != NodeProtocol && !acknowledges(c.Field)
	}
	if op.Kind != OpPatch || slices.ContainsFunc(op.Cells, other) {
		return false, nil
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil || r == nil {
		return false, err
	}
	return r.Value(NodeNumber).Equal(IntegerValue(int64(d.m.Node))), nil
}

// writable judges whether the author's site holds the territory. A purge proof
// goes to head office from every site.
func (d *decider) writable(e *Entity, t TerritoryID) error {
	if d.env.Writable == nil || d.env.Writable(t) || e.ID == EntityPurge {
		return nil
	}
	return reject(CodeTerritory, e.Name, "the site does not hold the record's territory (%d)", t)
}
