package httpapi

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// viewed lays a saved view under what a list asks for: texts that it gives itself win,
// and its filter narrows that of the view.
func viewed(rd *store.Reader, actor, entity string, q params) (params, error) {
	name := q.text("view")
	if name == "" {
		return q, nil
	}
	views, err := records.Views(rd, actor, entity)
	if err != nil {
		return q, err
	}
	i := slices.IndexFunc(views, func(v api.View) bool { return v.ID == name || crm.FoldText(v.Name) == crm.FoldText(name) })
	if i < 0 {
		var known []string
		for _, v := range views {
			known = append(known, v.Name)
		}
		return q, &crm.Error{Code: crm.CodeNotFound, Item: "view " + app.Truncate(name), Message: "you have no such view of " + entity + query.Suggest(name, known)}
	}
	v, out := views[i], url.Values(maps.Clone(q))
	if own := q.text("filter"); own != "" && v.Filter != "" {
		if _, err := query.Parse(rd.Schema(), rd.Schema().Entity(entity), own); err != nil {
			return q, app.InParam("filter", err) // at the column that its author counts
		}
		out.Set("filter", "("+own+") && ("+v.Filter+")")
	} else if own == "" {
		out.Set("filter", v.Filter)
	}
	if q.text("fields") == "" {
		out.Set("fields", v.Fields)
	}
	if q.text("sort") == "" {
		out.Set("sort", viewOrder(v))
	}
	return params(out), nil
}

// viewOrder returns the sort of the view, by its group first.
func viewOrder(v api.View) string {
	keys := []string{}
	for key := range strings.SplitSeq(v.Group+","+v.Sort, ",") {
		key = strings.TrimSpace(key)
		same := func(k string) bool { return strings.TrimPrefix(k, "-") == strings.TrimPrefix(key, "-") }
		if key != "" && !slices.ContainsFunc(keys, same) {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ",")
}

// listViews answers GET /api/v1/views?entity=.
func (s *Server) listViews(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "entity")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		if q.text("entity") != "" {
			if _, err := app.EntityOf(rd.Schema(), q.text("entity")); err != nil {
				return 0, err
			}
		}
		views, err := records.Views(rd, caller.Actor, q.text("entity"))
		if err != nil {
			return 0, err
		}
		return len(views), p.marshal(api.Items[api.View]{Items: append([]api.View{}, views...)})
	})
}

// saveView answers POST /api/v1/views with a ViewText: a view of the same name and entity
// that is the user's, or shared as this one, is replaced.
func (s *Server) saveView(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var v api.View
	if err := readShape(w, r, shape{"name": &v.Name, "entity": &v.Entity, "filter": &v.Filter, "fields": &v.Fields, "sort": &v.Sort, "group": &v.Group, "shared": &v.Shared}); err != nil {
		return err
	}
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, err := app.EntityOf(rd.Schema(), "saved_view")
		if err != nil {
			return err
		}
		views, err := records.Views(rd, caller.Actor, v.Entity)
		if err != nil {
			return err
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(s.now(), s.cfg.Rand)}
		i := slices.IndexFunc(views, func(old api.View) bool {
			return crm.FoldText(old.Name) == crm.FoldText(v.Name) && (old.By == caller.Actor || old.Shared && v.Shared)
		})
		if i >= 0 {
			if op, err = replacing(rd, e, views[i].ID); err != nil {
				return err
			}
		}
		ed.created = i < 0
		ed.Intent, ed.Ops, ed.shown, ed.one = "view.save", []crm.Op{fillView(v, e, op)}, []subject{{e, op.Record}}, true
		return nil
	})
}

// replacing returns an op on a record as this node shows it.
func replacing(rd *store.Reader, e *crm.Entity, text string) (crm.Op, error) {
	id, err := crm.ParseRecordID(text)
	if err != nil {
		return crm.Op{}, err
	}
	old, err := rd.Record(e.ID, id)
	if err != nil {
		return crm.Op{}, err
	}
	return crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: id, Seen: rd.Token(old)}, nil
}

// fillView adds the cells of the view to the op.
func fillView(v api.View, e *crm.Entity, op crm.Op) crm.Op {
	texts := map[string]string{"name": v.Name, "filter": v.Filter, "fields": v.Fields, "sort": v.Sort, "group": v.Group}
	if op.Kind == crm.OpCreate {
		texts["entity"] = v.Entity
	}
	for _, f := range e.Fields {
		value := crm.TextValue(texts[f.Name])
		if f.Name == "shared" {
			value = crm.BoolValue(v.Shared)
		} else if _, ok := texts[f.Name]; !ok {
			continue
		}
		if op.Kind == crm.OpPatch || !value.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: value})
		}
	}
	return op
}
