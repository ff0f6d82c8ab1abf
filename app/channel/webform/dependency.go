package webform

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a web form for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	form := formOf(rd.Schema(), r)
	d.Names = dependency.Names{catalog.User: {form.author().Actor}}
	d.Compile = func(s *crm.Schema) error {
		for _, f := range form.Fields {
			if e := s.EntityByID(f.Entity.ID); e == nil || e.FieldByID(f.ID) == nil {
				return app.UnknownField(f.Entity, f.Name)
			}
		}
		return nil
	}
	return d, nil
}
