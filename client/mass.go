package client

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// massRecords is how many records one Mutation of a mass update changes: those that stand
// or fall together where the masters judge otherwise than the branch did.
const massRecords = 100

// A MassUpdate is one change to all records of a filter.
type MassUpdate struct {
	Entity string
	Filter string              // of a restore: of deleted records
	Verb   string              // patch, delete or restore
	Set    api.Fields          // of a patch; nil clears
	Add    map[string][]string // of a patch: elements of sets
	Remove map[string][]string
	Name   string // what people call it
}

// A MassResult says what became of a mass update.
type MassResult struct {
	ID      string        `json:"id"` // of the mass_update, by which it can be undone; "" if nothing matched
	Changed int           `json:"changed"`
	Refused []api.Refused `json:"refused"`
}

// A massRun is a mass update on its way.
type massRun struct {
	c      *Client
	m      MassUpdate
	entity *crm.Entity
	result MassResult
	tell   func(MassResult)
}

// MassUpdate makes the change page by page, in Mutations of bounded size, each with a part
// that says which records it has changed. What somebody changes meanwhile is not
// overwritten unseen: the two edits meet like any others. Tell is called after each
// Mutation. After an error the result says how far it came; what is done stands and can
// be undone, and the same update again does the rest.
func (c *Client) MassUpdate(ctx context.Context, m MassUpdate, tell func(MassResult)) (MassResult, error) {
	if err := m.Set.Validate(); err != nil {
		return MassResult{}, err
	}
	schema, err := c.Schema(ctx)
	if err != nil {
		return MassResult{}, err
	}
	run := &massRun{c: c, m: m, tell: tell, result: MassResult{Refused: []api.Refused{}}}
	if run.entity = schema.Entity(m.Entity); run.entity == nil {
		var known []string
		for _, e := range schema.Entities {
			known = append(known, e.Name)
		}
		return run.result, &crm.Error{Code: crm.CodeUnknownEntity, Item: m.Entity, Message: "no such entity" + query.Suggest(m.Entity, known)}
	}
	if err := run.secret(schema); err != nil {
		return run.result, err
	}
	if err := run.all(ctx); err != nil || run.result.ID == "" {
		return run.result, err
	}
	_, err = c.Patch(ctx, "mass_update", run.result.ID, "", api.Fields{"status": "done", "changed": run.result.Changed, "refused": len(run.result.Refused)}, 0)
	return run.result, err
}

// secret refuses what is sealed: the mass update is a record, and says what was changed.
func (r *massRun) secret(schema *crm.Schema) error {
	for name, value := range r.m.Set {
		if f := r.entity.Field(name); f != nil && f.Kind == crm.Sealed && value != nil {
			return &crm.Error{Code: crm.CodeInvalid, Item: name, Message: "the field is encrypted; edit the records one at a time"}
		}
	}
	if _, err := query.Parse(schema, r.entity, r.m.Filter); err != nil {
		e := detailsOf(err)
		e.Item = strings.TrimSpace("filter " + e.Item)
		return &e
	}
	return nil
}

func (r *massRun) all(ctx context.Context) error {
	for page, err := range r.pages(ctx) {
		if err != nil {
			return err
		}
		if len(page) == 0 {
			continue
		}
		if r.result.ID == "" {
			made, err := r.c.Create(ctx, "mass_update", r.head(), 0)
			if err != nil {
				return err
			}
			r.result.ID = made.Item.ID
		}
		if err := r.change(ctx, page); err != nil {
			return err
		}
	}
	return nil
}

func (r *massRun) head() api.Fields {
	f := api.Fields{"name": r.m.Name, "entity": r.entity.Name}
	if r.m.Filter != "" {
		f["filter"] = r.m.Filter
	}
	return f
}

// pages yields the records of the filter by id, so that a change which takes some out of
// the filter leaves no others out; deleted ones from the recycle bin.
func (r *massRun) pages(ctx context.Context) func(func([]api.Hit, error) bool) {
	return func(yield func([]api.Hit, error) bool) {
		cursor := ""
		for {
			hits, next, err := r.page(ctx, cursor)
			if !yield(hits, err) || err != nil || next == "" {
				return
			}
			cursor = next
		}
	}
}

func (r *massRun) page(ctx context.Context, cursor string) (out []api.Hit, next string, err error) {
	if r.m.Verb == "restore" {
		bin, err := r.c.Bin(ctx, BinQuery{Entity: r.entity.Name, Filter: r.m.Filter, Limit: massRecords, Cursor: cursor})
		for _, d := range bin.Items {
			if d.MergedInto == "" {
				out = append(out, api.Hit{ID: d.ID, Title: d.Title})
			}
		}
		return out, bin.Next, err
	}
	page, _, err := r.c.Page(ctx, r.entity.Name, Query{Filter: r.m.Filter, Sort: "id", Limit: massRecords, Cursor: cursor, Asked: Asked{Fields: r.entity.Title}})
	for _, it := range page.Items {
		out = append(out, api.Hit{ID: it.ID, Title: it.Title(r.entity), Token: it.Token})
	}
	return out, page.Next, err
}

// change changes the records in one Mutation. If that is refused it tries each half, so
// that only those are refused which are the reason.
func (r *massRun) change(ctx context.Context, hits []api.Hit) error {
	ops, err := r.ops(hits)
	if err != nil {
		return err
	}
	_, err = r.c.Mutate(ctx, api.MutationText{Intent: "mass." + r.m.Verb, Ops: ops}, 0)
	switch {
	case err == nil:
		r.result.Changed += len(hits)
	case !api.RecordError(crm.CodeOf(err)):
		return err
	case len(hits) > 1:
		if err := r.change(ctx, hits[:len(hits)/2]); err != nil {
			return err
		}
		return r.change(ctx, hits[len(hits)/2:])
	default:
		why := detailsOf(err)
		if why.Item != "" {
			why.Message = why.Item + ": " + why.Message
		}
		r.result.Refused = append(r.result.Refused, api.Refused{ID: hits[0].ID, Title: hits[0].Title, Code: why.Code, Message: why.Message})
	}
	if r.tell != nil {
		r.tell(r.result)
	}
	return nil
}

// ops are those of the records, and the part that tells of them.
func (r *massRun) ops(hits []api.Hit) ([]crm.OpText, error) {
	each, err := r.each()
	if err != nil {
		return nil, err
	}
	records := []string{r.entity.Name}
	var ops []crm.OpText
	for _, h := range hits {
		records = append(records, h.ID)
		for _, op := range each {
			op.Record, op.Seen = h.ID, h.Token
			ops = append(ops, op)
		}
	}
	part, err := rawFields(api.Fields{"mass_update": r.result.ID, "records": strings.Join(records, " ")})
	return append(ops, crm.OpText{Op: "create", Entity: "mass_update_part", Fields: part}), err
}

// each returns the ops on every record, without the record.
func (r *massRun) each() ([]crm.OpText, error) {
	if r.m.Verb != "patch" {
		return []crm.OpText{{Op: r.m.Verb, Entity: r.entity.Name}}, nil
	}
	var ops []crm.OpText
	for _, part := range []struct {
		op   string
		sets map[string][]string
	}{{"set-add", r.m.Add}, {"set-remove", r.m.Remove}} {
		for _, name := range slices.Sorted(maps.Keys(part.sets)) {
			fields, err := rawFields(api.Fields{name: part.sets[name]})
			if err != nil {
				return nil, err
			}
			ops = append(ops, crm.OpText{Op: part.op, Entity: r.entity.Name, Fields: fields})
		}
	}
	if len(r.m.Set) == 0 {
		return ops, nil
	}
	fields, err := rawFields(r.m.Set)
	return append(ops, crm.OpText{Op: "patch", Entity: r.entity.Name, Fields: fields}), err
}

func rawFields(f api.Fields) (map[string]json.RawMessage, error) {
	out := map[string]json.RawMessage{}
	for name, v := range f {
		raw, err := json.Marshal(v)
		if err != nil {
			return nil, err
		}
		out[name] = raw
	}
	return out, nil
}

// UndoMassUpdate takes a mass update back, the last part first, and names what it leaves
// alone. Who calls it again after an error has the rest taken back.
func (c *Client) UndoMassUpdate(ctx context.Context, id string, dryRun bool) (api.Undone, error) {
	all := api.Undone{Back: []api.PutBack{}, Left: []api.LeftAlone{}, Edits: []api.Written{}}
	if _, _, err := c.Get(ctx, "mass_update", id, Asked{}); err != nil {
		return all, err
	}
	for part, err := range c.List(ctx, "mass_update_part", Query{Filter: `mass_update == "` + id + `" && undone != true`, Sort: "-id"}) {
		if err != nil {
			return all, err
		}
		done, err := c.Undo(ctx, api.UndoText{Part: part.ID, DryRun: dryRun}, 0)
		if err != nil {
			return all, err
		}
		all.Node, all.Seq, all.By, all.At = done.Node, done.Seq, done.By, done.At
		all.Back, all.Left, all.Edits = append(all.Back, done.Back...), append(all.Left, done.Left...), append(all.Edits, done.Edits...)
	}
	if dryRun {
		return all, nil
	}
	_, err := c.Patch(ctx, "mass_update", id, "", api.Fields{"status": "undone"}, 0)
	return all, err
}
