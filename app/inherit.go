package app

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// addInheritedValues sets the inherited value in each op that creates a record; see [derive.Inherited]. If the
// caller may not set the field, the op is left unchanged and the value is derived when the mutation is
// evaluated.
func addInheritedValues(rd, unscoped *store.Reader, ops []crm.Op) error {
	for i, op := range ops {
		in, err := derive.Inherited(unscoped, ops, i)
		if err != nil {
			return err
		}
		if in.Value.IsNull() {
			continue
		}
		op.Cells = append(slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool { return c.Field == in.Field }), in)
		SortInputs(op.Cells)
		if rd.PrecheckOps([]crm.Op{op}) == nil {
			ops[i] = op
		}
	}
	return nil
}
