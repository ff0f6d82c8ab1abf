package template

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// RenameTranslations is an app.Validator that extends the renaming of a template to its other translations. The actor
// needs permission to edit all of them. It refuses the name of another template.
func RenameTranslations(rd *store.Reader, req *crm.Request, _ time.Time) error {
	e, name := rd.Schema().LookupTarget(crm.LookupTemplate)
	if e == nil {
		return nil
	}
	renames := func(op crm.Op) bool {
		return op.Entity == e.ID && op.Kind == crm.OpPatch && !op.Draft().Value(name.ID).IsNull()
	}
	given := req.Ops
	for _, op := range given {
		if !renames(op) {
			continue
		}
		old, err := rd.Record(e.ID, op.Record)
		if err != nil {
			return err
		}
		newName := op.Draft().Value(name.ID)
		if old == nil || old.Deleted || old.Value(name.ID).Equal(newName) {
			continue
		}
		for other, err := range rd.Having(e, name, newName) {
			if err != nil {
				return err
			}
			if name.EqualityKey(other.Value(name.ID)) != name.EqualityKey(old.Value(name.ID)) {
				return app.Invalid("name", "the name %q is already in use; choose another", app.Truncate(newName.Str()))
			}
		}
		for t, err := range rd.Having(e, name, old.Value(name.ID)) {
			if err != nil {
				return err
			}
			if !slices.ContainsFunc(req.Ops, func(o crm.Op) bool { return o.Ref() == t.Ref() && (o.Kind != crm.OpPatch || renames(o)) }) {
				cells := []crm.Input{{Field: name.ID, Value: newName}}
				req.Ops = append(req.Ops, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: t.ID, BaseVersion: rd.Version(t), Cells: cells})
			}
		}
	}
	if len(req.Ops) == len(given) {
		return nil
	}
	return app.Authorize(rd, *req)
}
