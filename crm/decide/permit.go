package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// permitted judges an op on a record of the cluster itself. A node may tell of
// its own purges, and where it is reached. An attention record is evidence:
// people only close it.
func (d *decider) permitted(e *crm.Entity, op *crm.Op) error {
	switch {
	case !e.System, e.ID == crm.EntityCredential: // whose rights are asked for
		return nil
	case e.ID == crm.EntityAttention:
		closes := func(c crm.Input) bool { return c.Field == crm.AttentionStatus || c.Field == crm.AttentionResolved }
		if op.Kind == crm.OpPatch && !slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return !closes(c) }) || d.noticed(op) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "it tells what happened to an edit: only its status and resolution can change")
	case e.ID == crm.EntityErasure:
		return d.evident(e, op)
	case d.env.Admin, e.ID == crm.EntityEmergency: // whoever has a right to it
		return nil
	case e.ID == crm.EntityPurge:
		foreign := func(c crm.Input) bool {
			return c.Field == crm.PurgeNode && !c.Value.Equal(crm.IntegerValue(int64(d.m.Node)))
		}
		if op.Kind == crm.OpCreate && !slices.ContainsFunc(op.Cells, foreign) {
			return nil
		}
		return reject(crm.CodeForbidden, e.Name, "a node proves its own purges, once each")
	case e.ID == crm.EntityNode:
		own, err := d.announces(op)
		if own || err != nil {
			return err
		}
	}
	return reject(crm.CodeForbidden, e.Name, "only a master changes the cluster's own records: run the command against a master")
}

// announces reports whether the op sets nothing but addresses, the head of its log, the
// version that it speaks and its answer to a drain or a restart, in the record of the author's node.
func (d *decider) announces(op *crm.Op) (bool, error) {
	other := func(c crm.Input) bool {
		return c.Field != crm.NodeSync && c.Field != crm.NodeHTTP && c.Field != crm.NodeWitness && c.Field != crm.NodeProtocol && !acknowledges(c.Field)
	}
	if op.Kind != crm.OpPatch || slices.ContainsFunc(op.Cells, other) {
		return false, nil
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil || r == nil {
		return false, err
	}
	return r.Value(crm.NodeNumber).Equal(crm.IntegerValue(int64(d.m.Node))), nil
}

// writable judges whether the author's site holds the territory. A purge proof
// goes to head office from every site.
func (d *decider) writable(e *crm.Entity, t crm.TerritoryID) error {
	if d.env.Writable == nil || d.env.Writable(t) || e.ID == crm.EntityPurge {
		return nil
	}
	return reject(crm.CodeTerritory, e.Name, "the site does not hold the record's territory (%d)", t)
}

// acknowledges reports whether a node answers a drain or a restart in this field of its own record.
func acknowledges(f crm.FieldID) bool {
	return f == crm.NodeDrained || f == crm.NodeRestarted || f == crm.NodeRestartRefusal || f == crm.NodeProgram
}
