package store

import "github.com/tradepost-crm/tradepost/crm"

// Models returns the records of crm.EntityModel regardless of the actor's permissions. The caller must check that the
// actor may read a model's inputs.
func (r *Reader) Models() ([]*crm.Record, error) { return collect(r.base.Scan(crm.EntityModel)) }
