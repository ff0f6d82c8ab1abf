package mass

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A Plan is a mass update and its progress. It can be encoded with encoding/gob.
type Plan struct {
	ID      crm.RecordID   // of the mass_update record
	Request api.MassUpdate // without Records; Entity is set for an undo too
	Targets []*Target
}

// A Target is one record of a Plan.
type Target struct {
	Record   crm.RecordID
	Seen     crm.Token    // its version when it was selected, so that later edits conflict instead of being overwritten
	Part     crm.RecordID // of an undo: the part that lists the record
	Status   Status
	Node     crm.NodeID // with Seq, the edit that changed it
	Seq      crm.Seq
	Problems []Problem // why it failed, or the values that an undo left
}

// A Status says what has happened to a Target.
type Status uint8

// The statuses.
const (
	Queued    Status = iota
	Requeued         // the masters rejected the edit of its batch
	Pending          // changed at this node; the masters have not decided yet
	Changed          //
	Unchanged        // an undo found nothing to revert
	Skipped          // it no longer matches
	Failed           //
)

func (s Status) queued() bool { return s == Queued || s == Requeued }

// A Problem says why a record or one of its fields was not changed.
type Problem struct {
	Field   string
	Code    crm.Code
	Message string
}

// Count returns the counts of the targets, and how many values an undo has left.
func Count(targets []*Target) (n api.Counts, kept int) {
	for _, t := range targets {
		switch t.Status {
		case Pending:
			n.Pending++
			n.Updated++
		case Changed:
			n.Updated++
		case Unchanged:
			n.Unchanged++
		case Skipped:
			n.Skipped++
		case Failed:
			n.Failed++
			continue
		}
		kept += len(t.Problems)
	}
	return n, kept
}

// Select validates a request against what rd shows, and selects its records. id is the id for a new
// mass_update record. The error is a *crm.Error for an unknown entity or field, a value that does
// not fit its field, or a filter that does not parse.
func Select(rd *store.Reader, req api.MassUpdate, id crm.RecordID) (*Plan, error) {
	if req.Verb == api.MassUndo {
		return selectUndo(rd, req)
	}
	if req.ID != "" {
		return nil, app.Invalid("id", "only an undo names a mass update")
	}
	c, err := parse(rd.Schema(), req)
	if err != nil {
		return nil, err
	}
	if head := rd.Schema().Entity(headEntity); head != nil { // which stores these texts
		for _, text := range [][2]string{{"name", req.Name}, {"filter", req.Filter}} {
			if f := head.Field(text[0]); f != nil {
				if _, err := f.ParseText(text[1]); err != nil {
					return nil, err
				}
			}
		}
	}
	p := &Plan{ID: id, Request: req}
	p.Request.Records, p.Request.Name = nil, cmp.Or(req.Name, string(req.Verb))
	switch {
	case req.Records != nil && req.Filter != "":
		err = app.Invalid("records", "pass either records or a filter")
	case req.Records != nil:
		err = p.addRecords(rd, c.entity, req.Records)
	case c.restores:
		err = p.addDeleted(rd, c)
	default:
		err = p.addMatching(rd, c)
	}
	return p, err
}

func (p *Plan) add(rd *store.Reader, rec *crm.Record) {
	p.Targets = append(p.Targets, &Target{Record: rec.ID, Seen: rd.Token(rec)})
}

func (p *Plan) addRecords(rd *store.Reader, e *crm.Entity, records []api.MassRecord) error {
	added := map[crm.RecordID]bool{}
	for _, r := range records {
		id, err := crm.ParseRecordID(r.ID)
		if err != nil {
			return app.Invalid("records", "%s", err.Error())
		}
		t := &Target{Record: id}
		rec, err := rd.Record(e.ID, id)
		switch {
		case err != nil:
			return err
		case rec == nil:
			t.fail(notFound(id))
		case r.Seen == "":
			t.Seen = rd.Token(rec)
		default:
			if t.Seen, err = crm.ParseToken(r.Seen); err != nil {
				return app.InParam("records", err)
			}
		}
		if !added[id] {
			added[id], p.Targets = true, append(p.Targets, t)
		}
	}
	return nil
}

func notFound(id crm.RecordID) error {
	return &crm.Error{Code: crm.CodeNotFound, Message: "record " + id.String() + " is not at this node, or you may not see it"}
}

func (p *Plan) addMatching(rd *store.Reader, c change) error {
	for list := (query.List{Entity: c.entity, Where: c.where, Limit: query.MaxLimit}); ; {
		page, err := rd.List(list)
		if err != nil {
			return err
		}
		for _, rec := range page.Records {
			p.add(rd, rec)
		}
		if list.Cursor = page.Next; page.Next == "" {
			return nil
		}
	}
}

func (p *Plan) addDeleted(rd *store.Reader, c change) error {
	for rec, err := range rd.Recent(true, nil) {
		ok := false
		if err == nil && rec.Entity == c.entity.ID {
			ok, err = c.matches(rd, rec)
		}
		if err != nil {
			return err
		}
		if ok {
			p.add(rd, rec)
		}
	}
	return nil
}

// A change is a request that was parsed against a schema.
type change struct {
	entity   *crm.Entity
	where    *query.Expr
	ops      []crm.Op // for each record; Record and Seen are not set
	restores bool
}

func parse(schema *crm.Schema, req api.MassUpdate) (c change, err error) {
	kind, ok := map[api.MassVerb]crm.OpKind{api.MassPatch: crm.OpPatch, api.MassDelete: crm.OpDelete, api.MassRestore: crm.OpRestore}[req.Verb]
	if !ok {
		return c, app.Invalid("verb", "unknown verb %q; use patch, delete, restore or undo", app.Truncate(string(req.Verb)))
	}
	if c.entity, err = app.EntityOf(schema, req.Entity); err != nil {
		return c, err
	}
	// Parse refuses conditions on encrypted fields. The filter is stored as plain text.
	if c.where, err = query.Parse(schema, c.entity, req.Filter); err != nil {
		return c, app.InParam("filter", err)
	}
	switch fields := len(req.Set) + len(req.Add) + len(req.Remove); {
	case kind == crm.OpPatch && fields == 0:
		err = app.Invalid("set", "a patch needs at least one field in set, add or remove")
	case kind == crm.OpPatch:
		c.ops, err = patchOps(c.entity, req)
	case fields > 0:
		err = app.Invalid("set", "a %s changes no fields; omit set, add and remove", req.Verb)
	default:
		c.ops, c.restores = []crm.Op{{Kind: kind, Entity: c.entity.ID}}, kind == crm.OpRestore
	}
	return c, err
}

func patchOps(e *crm.Entity, req api.MassUpdate) (ops []crm.Op, err error) {
	for _, delta := range []struct {
		kind crm.OpKind
		sets map[string][]string
	}{{crm.OpSetAdd, req.Add}, {crm.OpSetRemove, req.Remove}} {
		for _, name := range slices.Sorted(maps.Keys(delta.sets)) {
			if f := e.Field(name); f != nil && (f.Kind != crm.Choices || len(delta.sets[name]) == 0) {
				return nil, app.Invalid(name, "add and remove need a set field, such as tags, and at least one element")
			}
			raw, err := json.Marshal(delta.sets[name])
			if err != nil {
				return nil, err
			}
			cell, err := input(e, name, raw)
			if err != nil {
				return nil, err
			}
			ops = append(ops, crm.Op{Kind: delta.kind, Entity: e.ID, Cells: []crm.Input{cell}})
		}
	}
	var cells []crm.Input
	for _, name := range slices.Sorted(maps.Keys(req.Set)) {
		cell, err := input(e, name, req.Set[name])
		if err != nil {
			return nil, err
		}
		cells = append(cells, cell)
	}
	if cells != nil {
		slices.SortFunc(cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
		ops = append(ops, crm.Op{Kind: crm.OpPatch, Entity: e.ID, Cells: cells})
	}
	return ops, nil
}

func input(e *crm.Entity, name string, raw json.RawMessage) (crm.Input, error) {
	f, err := app.WritableField(e, name)
	if err != nil {
		return crm.Input{}, err
	}
	v, err := f.ParseJSON(raw)
	if err == nil && f.Kind == crm.Sealed && !v.IsNull() { // the request is stored as plain text
		err = app.Invalid(name, "the field is encrypted; edit the records one at a time")
	}
	return crm.Input{Field: f.ID, Value: v}, err
}

// matches reports whether the change applies to a record as it is now.
func (c change) matches(rd *store.Reader, rec *crm.Record) (bool, error) {
	switch {
	case rec.Deleted != c.restores || rec.Merged() || rec.Erased():
		return false, nil
	case c.restores:
		if along, err := app.DeletedWithParent(rd, c.entity, rec); along || err != nil {
			return false, err
		}
	}
	return app.Matches(rd, c.where, rec)
}

// ChangesPrivileges reports whether the plan changes who may do what, so that it requires step-up
// authentication.
func (p *Plan) ChangesPrivileges(rd *store.Reader) (found bool, err error) {
	scratch := &Plan{ID: p.ID, Request: p.Request}
	for _, t := range p.Targets {
		scratch.Targets = append(scratch.Targets, new(*t))
	}
	err = scratch.dryRun(rd, func(_ *Target, ops []crm.Op) bool {
		found = access.Empowers(rd.Schema(), ops)
		return !found && (ops == nil || p.Request.Verb == api.MassUndo) // other verbs do the same to every record
	})
	return found, err
}

// Secrets returns the secrets that the plan puts into text fields. Every record gets the same values,
// so they are listed for the first record only.
func (p *Plan) Secrets(schema *crm.Schema) ([]app.Secret, error) {
	if p.Request.Verb != api.MassPatch || len(p.Targets) == 0 {
		return nil, nil
	}
	c, err := parse(schema, p.Request)
	for i := range c.ops {
		c.ops[i].Record = p.Targets[0].Record
	}
	return app.FindSecrets(schema, c.ops), err
}

// Bounds of what is reported about single records.
const (
	maxExamples = 5
	maxProblems = 100
)

// Preview says what Run would do. The plan must not be run afterwards.
func (p *Plan) Preview(rd *app.Reader) (api.MassPreview, error) {
	out := api.MassPreview{Examples: []api.Hit{}}
	e, err := app.EntityOf(rd.Schema(), p.Request.Entity)
	if err != nil {
		return out, err
	}
	var examples []*Target
	err = p.dryRun(rd.Reader, func(t *Target, ops []crm.Op) bool {
		if ops != nil {
			if out.Matched++; len(examples) < maxExamples {
				examples = append(examples, t)
			}
		}
		return true
	})
	if err != nil {
		return out, err
	}
	for _, t := range examples {
		rec, err := rd.Record(e.ID, t.Record)
		if err != nil {
			return out, err
		}
		out.Examples = append(out.Examples, rd.Hit(e, rec))
	}
	_, out.Kept = Count(p.Targets)
	out.Left, err = p.Problems(rd.Reader)
	return out, err
}

// dryRun calls fn with each queued target and its ops, nil if it has none, until fn returns false.
// It sets the status of targets that have none.
func (p *Plan) dryRun(rd *store.Reader, fn func(*Target, []crm.Op) bool) error {
	for _, batch := range p.batches() {
		ed, err := p.editor(rd, batch)
		if err != nil {
			return err
		}
		for _, t := range batch {
			ops, err := ed.ops(rd, t)
			if err != nil || !fn(t, ops) {
				return err
			}
		}
	}
	return nil
}

// Problems returns the first 100 problems, with the titles of their records as rd shows them.
func (p *Plan) Problems(rd *store.Reader) ([]api.JobLeft, error) {
	e := rd.Schema().Entity(p.Request.Entity)
	out := []api.JobLeft{}
	for _, t := range p.Targets {
		for _, problem := range t.Problems {
			left := api.JobLeft{ID: t.Record.String(), Entity: p.Request.Entity, Field: problem.Field, Code: problem.Code, Why: problem.Message}
			if e != nil {
				rec, err := rd.Record(e.ID, t.Record)
				if err != nil {
					return nil, err
				}
				if rec != nil {
					left.Title = e.TitleOf(rec)
				}
			}
			if out = append(out, left); len(out) == maxProblems {
				return out, nil
			}
		}
	}
	return out, nil
}

func (t *Target) fail(err error) {
	e := app.ErrorOf(err)
	if e.Item != "" {
		e.Message = e.Item + ": " + e.Message
	}
	t.Status, t.Problems = Failed, []Problem{{Code: e.Code, Message: e.Message}}
}
