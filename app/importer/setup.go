package importer

import (
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// A setup holds what the rows of another system's export need, and the node lacks.
type setup struct {
	schema         schemadiff.Spec      // new entities, fields and options
	schemaSettings []api.PlannedSetting // describes schema
	records        []setupRecord        // a pipeline precedes its stages

	userKeys []crm.Op // give existing users the other system's IDs, by which later files name them
}

// A setupRecord is a new user, pipeline or stage.
type setupRecord struct {
	api.PlannedSetting
	op crm.Op // creates it, with an ID that no record or tombstone has
}
