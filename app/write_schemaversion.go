package app

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// SetDefinitionVersions sets the base version of each op that changes an existing entity or field.
func SetDefinitionVersions(rd *store.Reader, steps [][]crm.Op) error {
	for _, ops := range steps {
		for i := range ops {
			if ops[i].Kind == crm.OpCreate {
				continue
			}
			rec, err := rd.Record(ops[i].Entity, ops[i].Record)
			if err != nil {
				return err
			}
			if rec == nil {
				return &crm.Error{
					Code:    crm.CodeNotFound,
					Item:    ops[i].Record.String(),
					Message: "the definition cannot be changed because it is not stored as a record",
				}
			}
			ops[i].BaseVersion = rd.Version(rec)
		}
	}
	return nil
}
