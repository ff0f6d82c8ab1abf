package records

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// renamePriorityLevels extends the renaming of a service level such as "gold" to those such as "gold/urgent".
func renamePriorityLevels(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e, given := rd.Schema().EntityByID(catalog.ServiceLevel), req.Ops
	if e == nil || e.Field(field.Code) == nil {
		return nil
	}
	levels, code := rd.Schema().Settings(e.Name), e.Field(field.Code).ID
	for _, op := range given {
		if op.Entity != e.ID || op.Kind != crm.OpPatch {
			continue
		}
		old, name := levels.Named(op.Record.String()), op.Draft().Value(code).Str()
		if old == nil || name == "" || name == old.Name {
			continue
		}
		for _, level := range levels {
			i, r := strings.LastIndex(level.Name, "/"), level.Record
			if i > 0 && levels.Named(level.Name[:i]) == old && !slices.ContainsFunc(given, func(o crm.Op) bool { return o.Ref() == r.Ref() }) {
				cells := []crm.Input{{Field: code, Value: crm.TextValue(name + level.Name[i:])}}
				req.Ops = append(req.Ops, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: r.ID, BaseVersion: rd.Version(r), Cells: cells})
			}
		}
	}
	if len(req.Ops) == len(given) {
		return nil
	}
	return app.Authorize(rd, *req)
}
