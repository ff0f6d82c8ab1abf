package httpapi

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A ViewText is a saved view: a list of an entity as somebody wants to see it again. The
// texts are those of a list.
type ViewText struct {
	ID     string `json:"id,omitempty"`
	Name   string `json:"name"`
	Entity string `json:"entity"`
	Filter string `json:"filter,omitempty"`
	Fields string `json:"fields,omitempty"` // columns; empty: all
	Sort   string `json:"sort,omitempty"`
	Group  string `json:"group,omitempty"`  // a field by whose values the records stand together
	Shared bool   `json:"shared,omitempty"` // everybody sees it
	By     string `json:"by,omitempty"`     // whose view it is
}

func viewText(e *crm.Entity, r *crm.Record) ViewText {
	text := func(name string) string { return r.Value(e.Field(name).ID).Str() }
	return ViewText{ID: r.ID.String(), Name: text("name"), Entity: text("entity"), Filter: text("filter"), Fields: text("fields"), Sort: text("sort"), Group: text("group"),
		Shared: r.Value(e.Field("shared").ID).Bool(), By: r.Value(crm.FieldCreatedBy).Str()}
}

// check judges the texts as a list would.
func (v ViewText) check(schema *crm.Schema) error {
	if strings.TrimSpace(v.Name) == "" {
		return &crm.Error{Code: crm.CodeRequired, Item: "name", Message: "a view needs a name"}
	}
	e, err := entityOf(schema, v.Entity)
	if err != nil {
		return err
	}
	if _, err = query.Parse(schema, e, v.Filter); err != nil {
		return under("filter", err)
	}
	if _, err = query.ParseFields(e, v.Fields); err != nil {
		return under("fields", err)
	}
	if _, err = query.ParseSort(e, v.Sort); err != nil {
		return under("sort", err)
	}
	group, err := query.ParseSort(e, v.Group)
	if err == nil && len(group) > 1 {
		err = invalid("", "name one field")
	}
	if err != nil {
		return under("group", err)
	}
	return nil
}

// checkViews judges the views that ops leave, so that no list fails later.
func checkViews(rd *store.Reader, ops []crm.Op) error {
	e := rd.Schema().Entity("saved_view")
	if e == nil || e.Field("shared") == nil {
		return nil
	}
	for r, err := range left(rd, e, ops) {
		if err != nil {
			return err
		}
		if err := viewText(e, r).check(rd.Schema()); err != nil {
			return err
		}
	}
	return nil
}

// left yields the records of e as ops that write fields leave them.
func left(rd *store.Reader, e *crm.Entity, ops []crm.Op) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for _, op := range ops {
			if op.Entity != e.ID || len(op.Cells) == 0 {
				continue
			}
			old, err := rd.Record(e.ID, op.Record)
			r := op.Draft()
			if old != nil {
				r = old.With(&crm.Mutation{Ops: []crm.Op{op}})
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// viewsOf returns the views that the user sees, of an entity or all, by name, the user's
// own first.
func viewsOf(rd *store.Reader, actor, entity string) ([]ViewText, error) {
	e := rd.Schema().Entity("saved_view")
	if e == nil {
		return nil, nil
	}
	var out []ViewText
	for r, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if v := viewText(e, r); (v.Shared || v.By == actor) && (entity == "" || v.Entity == entity) {
			out = append(out, v)
		}
	}
	slices.SortStableFunc(out, func(a, b ViewText) int {
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(crm.FoldText(a.Name), crm.FoldText(b.Name)), compareBool(b.By == actor, a.By == actor), cmp.Compare(a.ID, b.ID))
	})
	return out, nil
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// viewed lays a saved view under what a list asks for: texts that it gives itself win,
// and its filter narrows that of the view.
func viewed(rd *store.Reader, actor, entity string, q params) (params, error) {
	name := q.text("view")
	if name == "" {
		return q, nil
	}
	views, err := viewsOf(rd, actor, entity)
	if err != nil {
		return q, err
	}
	i := slices.IndexFunc(views, func(v ViewText) bool { return v.ID == name || crm.FoldText(v.Name) == crm.FoldText(name) })
	if i < 0 {
		var known []string
		for _, v := range views {
			known = append(known, v.Name)
		}
		return q, &crm.Error{Code: crm.CodeNotFound, Item: "view " + short(name), Message: "you have no such view of " + entity + query.Suggest(name, known)}
	}
	v, out := views[i], url.Values(maps.Clone(q))
	if own := q.text("filter"); own != "" && v.Filter != "" {
		if _, err := query.Parse(rd.Schema(), rd.Schema().Entity(entity), own); err != nil {
			return q, under("filter", err) // at the column that its author counts
		}
		out.Set("filter", "("+own+") && ("+v.Filter+")")
	} else if own == "" {
		out.Set("filter", v.Filter)
	}
	if q.text("fields") == "" {
		out.Set("fields", v.Fields)
	}
	if q.text("sort") == "" {
		out.Set("sort", v.order())
	}
	return params(out), nil
}

// order returns the sort of the view, by its group first.
func (v ViewText) order() string {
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
			if _, err := entityOf(rd.Schema(), q.text("entity")); err != nil {
				return 0, err
			}
		}
		views, err := viewsOf(rd, caller.Actor, q.text("entity"))
		if err != nil {
			return 0, err
		}
		return len(views), p.marshal(Items[ViewText]{Items: append([]ViewText{}, views...)})
	})
}

// saveView answers POST /api/v1/views with a ViewText: a view of the same name and entity
// that is the user's, or shared as this one, is replaced.
func (s *Server) saveView(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var v ViewText
	if err := readShape(w, r, shape{"name": &v.Name, "entity": &v.Entity, "filter": &v.Filter, "fields": &v.Fields, "sort": &v.Sort, "group": &v.Group, "shared": &v.Shared}); err != nil {
		return err
	}
	ed, err := s.prepare(r, caller, func(rd *store.Reader, ed *edit) error {
		e, err := entityOf(rd.Schema(), "saved_view")
		if err != nil {
			return err
		}
		views, err := viewsOf(rd, caller.Actor, v.Entity)
		if err != nil {
			return err
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(s.now(), s.cfg.Rand)}
		i := slices.IndexFunc(views, func(old ViewText) bool {
			return crm.FoldText(old.Name) == crm.FoldText(v.Name) && (old.By == caller.Actor || old.Shared && v.Shared)
		})
		if i >= 0 {
			if op, err = replacing(rd, e, views[i].ID); err != nil {
				return err
			}
		}
		ed.created = i < 0
		ed.Intent, ed.Ops, ed.shown, ed.one = "view.save", []crm.Op{v.fill(e, op)}, []subject{{e, op.Record}}, true
		return nil
	})
	if err != nil {
		return err
	}
	return s.commit(w, r, ed)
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

// fill adds the cells of the view to the op.
func (v ViewText) fill(e *crm.Entity, op crm.Op) crm.Op {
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

// Views returns the saved views that the user sees, of one entity or all.
func (c *Client) Views(ctx context.Context, entity string) ([]ViewText, error) {
	q := url.Values{}
	set(q, "entity", entity)
	return items[ViewText](ctx, c, request{method: "GET", path: path("views"), query: q})
}

// SaveView keeps a view under its name.
func (c *Client) SaveView(ctx context.Context, v ViewText, w Wait) (Edited, error) {
	body := map[string]any{"name": v.Name, "entity": v.Entity, "filter": v.Filter, "fields": v.Fields, "sort": v.Sort, "group": v.Group, "shared": v.Shared}
	return c.edit(ctx, request{method: "POST", path: path("views"), query: w.query(), body: body})
}
