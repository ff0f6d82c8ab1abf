package api

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// A SchemaChangeResult lists the changes made by applying a schema spec.
type SchemaChangeResult struct {
	Version crm.Rev             `json:"version"`           // the current schema version
	Changes []schemadiff.Change `json:"changes"`           // ordered by entity and field
	DryRun  bool                `json:"dry_run,omitempty"` // nothing was changed

	Dependents []Dependent `json:"dependents,omitempty" doc:"What uses the entities, fields and options that are retired"`
}
