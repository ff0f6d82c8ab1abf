package records

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// LookupInput is the input of Lookup.
type LookupInput struct {
	Entity string `query:"entity" required:"true" doc:"Entity of the record"`
	Field  string `query:"field" required:"true" doc:"Field that identifies the record, such as external_id or name"`
	Value  string `query:"value" required:"true" doc:"Value of the field. The unique value of a merged record finds the survivor."`
	Projection
}

// Lookup returns the one record that a key or name refers to; see [importer.FindLinkTarget].
func Lookup(rd *app.Reader, in LookupInput) (app.JSON[api.Record], error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return nil, err
	}
	f := e.Field(in.Field)
	if f == nil {
		return nil, app.WithParam("field", app.UnknownField(e, in.Field))
	}
	if f.Kind == crm.Address || f.Kind == crm.Choices || f.Kind.Opaque() {
		return nil, app.Invalid("field", "a record cannot be looked up by a field of kind %s", f.Kind)
	}
	if f.Source != "" {
		return nil, app.Invalid("field", "%s does not identify a record; list the records with a filter", f.Name)
	}
	v, err := f.ParseText(in.Value)
	if err != nil {
		return nil, app.WithParam("value", err)
	}
	if v.IsNull() {
		return nil, app.Invalid("value", "the value must not be empty")
	}
	id, err := importer.FindLinkTarget(rd.Reader, e, f, v)
	if err != nil {
		return nil, err
	}
	return Get(rd, GetInput{Ref: app.Ref{Entity: e.Name, ID: id}, Projection: in.Projection})
}
