package decide

import "github.com/tradepost-crm/tradepost/crm"

// mayBackdate reports whether op may set created_at to v. A master may create a record with a creation
// time in the past, so that historical data keeps its dates when it is loaded. The cell's stamp still
// records when the mutation was made. Package app does not accept created_at from callers.
func (d *decider) mayBackdate(op *crm.Op, v crm.Value) bool {
	return d.env.AtMaster && op.Kind == crm.OpCreate && v.Kind() == crm.Instant && v.Int() <= d.env.HLC.Millis()
}
