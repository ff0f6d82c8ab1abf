package httpapi

import (
	"encoding/json"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func schemaText(schema *crm.Schema) api.SchemaText {
	out := api.SchemaText{Version: schema.Version}
	for _, e := range schema.Entities {
		t := api.EntityText{ID: e.ID, Name: e.Name, Entity: *e, Shown: crm.LayoutOf(e)}
		for _, f := range e.Fields {
			ft := api.FieldText{ID: f.ID, Name: f.Name, Field: *f}
			ft.KindName = f.Kind.String()
			t.Fields = append(t.Fields, ft)
		}
		out.Entities = append(out.Entities, t)
	}
	return out
}

// A document is text made of one schema, kept because schemas seldom change.
type document struct {
	schema *crm.Schema
	body   []byte
}

// getSchema answers GET /api/v1/schema.
func (s *Server) getSchema(w http.ResponseWriter, r *http.Request, caller Caller) error {
	return s.sendDocument(w, r, caller.Actor, &s.schema, func(schema *crm.Schema) any { return schemaText(schema) })
}

// getOpenAPI answers GET /openapi.json.
func (s *Server) getOpenAPI(w http.ResponseWriter, r *http.Request, caller Caller) error {
	return s.sendDocument(w, r, caller.Actor, &s.openapi, func(schema *crm.Schema) any { return openAPI(schema) })
}

func (s *Server) sendDocument(w http.ResponseWriter, r *http.Request, actor string, kept *atomic.Pointer[document], build func(*crm.Schema) any) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	return s.answer(w, r, actor, "point", func(rd *store.Reader, p *page) (int, error) {
		d := kept.Load()
		if d == nil || d.schema != rd.Schema() {
			body, err := json.Marshal(build(rd.Schema()))
			if err != nil {
				return 0, err
			}
			d = &document{rd.Schema(), body}
			kept.Store(d)
		}
		if !rd.Limited() { // others of the same version see other parts of it
			p.etag = strconv.AppendUint(append(p.etag, 's'), uint64(d.schema.Version), 10)
		}
		p.body = append(p.body, d.body...)
		return 0, nil
	})
}
