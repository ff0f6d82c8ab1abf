package importer

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// CheckPermission returns a crm.CodeForbidden error unless the reader's actor may import records of the
// entity. If entity is "" or unknown to the actor, permission for any entity is enough.
func CheckPermission(rd *store.Reader, entity string) error {
	importable, err := rd.ForAction(access.Import)
	switch {
	case err != nil:
		return err
	case len(importable.Schema().Entities) == 0:
		return &crm.Error{Code: crm.CodeForbidden, Op: "import", Message: "you do not have permission to import files; contact an administrator"}
	case rd.Schema().Entity(entity) != nil && importable.Schema().Entity(entity) == nil:
		message := "you do not have permission to import " + entity + " records; contact an administrator"
		return &crm.Error{Code: crm.CodeForbidden, Op: "import", Item: entity, Message: message}
	}
	return nil
}

// CheckPermission checks the import permission for the plan's entity, and for the linked records that it
// creates.
func (p *Plan) CheckPermission(rd *store.Reader) error { return p.mapping.checkPermission(rd) }

func (m *mapping) checkPermission(rd *store.Reader) error {
	err := CheckPermission(rd, m.entity.Name)
	for _, lm := range m.links {
		if err == nil && lm.create {
			err = lm.mapping.checkPermission(rd)
		}
	}
	return err
}
