package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Change is an admin's update to a node. Nil fields are left unchanged.
type Change struct {
	Services map[Role]Service
	Drain    *bool
	Restart  *time.Time // time of the restart command; the zero time cancels a pending restart
	Forced   bool       // skips checks (see Fleet.CheckChange) and allows a restart that causes a loss of quorum
}

// Op returns the edit to the node's record, which only a master accepts. If the change is empty or
// invalid, it returns an error with code invalid.
func (c Change) Op(record crm.RecordID, recordVersion crm.Version) (crm.Op, error) {
	if err := c.check(); err != nil {
		return crm.Op{}, err
	}
	values := map[crm.FieldID]crm.Value{}
	for role, s := range c.Services {
		values[serviceFields[role].state] = crm.ChoiceValue(string(cmp.Or(s.State, On)))
		values[serviceFields[role].shifted] = crm.IntegerValue(int64(s.Shifted))
	}
	if c.Drain != nil {
		values[crm.NodeDrain] = crm.BoolValue(*c.Drain)
	}
	if c.Restart != nil {
		values[crm.NodeRestart], values[crm.NodeRestartForced] = crm.Value{}, crm.BoolValue(c.Forced)
		if !c.Restart.IsZero() {
			values[crm.NodeRestart] = crm.InstantValue(*c.Restart)
		}
	}
	if len(values) == 0 {
		return crm.Op{}, invalid("node", "nothing to change: specify a role")
	}
	return patch(record, recordVersion, values), nil
}

func (c Change) check() error {
	for role, s := range c.Services {
		switch {
		case !slices.Contains(Roles, role):
			return invalid("role", "%.40q is not application or platform", role)
		case !slices.Contains([]State{"", On, ShiftingIn, ShiftingOut, Off}, s.State):
			return invalid(string(role), "%.40q is not on, arriving, leaving or off", s.State)
		case s.Shifted < 0 || s.Shifted > 100:
			return invalid(string(role), "%d is not a percentage from 0 to 100", s.Shifted)
		}
	}
	return nil
}

// AckDrainOp returns the op with which the node acknowledges that it is drained.
func (n Node) AckDrainOp(recordVersion crm.Version) crm.Op {
	return patch(n.Record, recordVersion, map[crm.FieldID]crm.Value{crm.NodeDrainedRev: crm.IntegerValue(int64(n.Drain.Rev))})
}

// ResumeOp returns the op with which a branch ends its own drain without the masters. It stores the
// negated revision of the drain command. See [Node.LocalView].
func (n Node) ResumeOp(recordVersion crm.Version) crm.Op {
	return patch(n.Record, recordVersion, map[crm.FieldID]crm.Value{crm.NodeDrainedRev: crm.IntegerValue(-int64(n.Drain.Rev))})
}

// AckRestartOp returns the op with which the node acknowledges a restart command. version is the binary
// version now running, and refusal is why the node did not restart, or "" if it did.
func (n Node) AckRestartOp(recordVersion crm.Version, version, refusal string) crm.Op {
	return patch(n.Record, recordVersion, map[crm.FieldID]crm.Value{
		crm.NodeRestartedRev:   crm.IntegerValue(int64(n.Restart.Rev)),
		crm.NodeBinaryVersion:  crm.TextValue(fmt.Sprintf("%.100s", version)),
		crm.NodeRestartRefusal: crm.TextValue(fmt.Sprintf("%.500s", refusal)),
	})
}

func patch(record crm.RecordID, recordVersion crm.Version, values map[crm.FieldID]crm.Value) crm.Op {
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: record, BaseVersion: recordVersion}
	for f, v := range values {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return op
}

func invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}
