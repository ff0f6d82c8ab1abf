package api

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// Designed is what a design changes.
type Designed struct {
	Version crm.Rev             `json:"version"`           // of the schema that holds now
	Changes []schemadiff.Change `json:"changes"`           // in the order of entities and fields
	DryRun  bool                `json:"dry_run,omitempty"` // nothing was changed
}
