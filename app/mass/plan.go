package mass

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A Plan is a mass update and its progress. It can be encoded with encoding/gob.
type Plan struct {
	ID      crm.RecordID   // ID of the mass_update record; zero for the undo of a user's changes
	Request api.MassUpdate // the request, with Records cleared; Entity is set for the undo of a mass update too
	Zone    string         // name of the time zone of dates in the filter; "" is UTC
	Targets []*Target
}

// A Target is one record of a Plan.
type Target struct {
	Entity   string
	Record   crm.RecordID
	Seen     crm.Version  // its version when it was selected, so that later edits conflict instead of being overwritten
	Part     crm.RecordID // for an undo: the part that lists the record
	Unmerges bool         // for an undo: it changes other records too, so their ops are built afterward
	Status   Status
	Node     crm.NodeID // Node and Seq identify the edit that changed the record
	Seq      crm.Seq
	Problems []Problem // why it failed, or the values that an undo skipped
}

// A Status says what has happened to a Target.
type Status uint8

// The statuses of a Target.
const (
	Queued   Status = iota
	Requeued        // queued again because the masters rejected the edit of its batch
	Pending         // changed at this node; the masters have not decided yet
	Changed
	Unchanged // an undo found nothing to revert
	Skipped   // not changed, for example because it no longer matches the filter
	Failed
)

func (s Status) queued() bool { return s == Queued || s == Requeued }

// A Problem says why a record or one of its fields was not changed.
type Problem struct {
	Field   string
	Code    crm.Code
	Message string
}

// Count returns the number of targets in each status, and the number of values that an undo skipped.
func Count(targets []*Target) (n api.JobCounts, skippedValues int) {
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
		skippedValues += len(t.Problems)
	}
	return n, skippedValues
}

// Select validates a request against the data visible to rd, and selects its records. id is the ID for a new
// mass_update record, and zone is the caller's time zone. The error is a *crm.Error for an unknown entity or
// field, a value that does not fit its field, or a filter that does not parse.
func Select(rd *store.Reader, req api.MassUpdate, id crm.RecordID, zone *time.Location) (*Plan, error) {
	if req.By != "" || !req.Since.IsZero() || !req.Until.IsZero() {
		return selectUserChanges(rd, req)
	}
	if req.Verb == api.MassUndo {
		return selectUndo(rd, req)
	}
	if req.ID != "" {
		return nil, app.Invalid("id", "id is allowed only with the verb undo")
	}
	c, err := parseChange(rd.Schema(), req, zone.String(), app.FilterOptions(rd, nil))
	if err != nil {
		return nil, err
	}
	if massUpdateDef := rd.Schema().Entity(massUpdateEntity); massUpdateDef != nil { // the mass_update record stores these strings
		for _, text := range [][2]string{{field.Name, req.Name}, {field.Filter, req.Filter}} {
			if f := massUpdateDef.Field(text[0]); f != nil {
				if _, err := f.ParseText(text[1]); err != nil {
					return nil, err
				}
			}
		}
	}
	p := &Plan{ID: id, Request: req, Zone: zone.String()}
	p.Request.Records, p.Request.Name = nil, cmp.Or(req.Name, string(req.Verb))
	switch {
	case req.Records != nil:
		err = p.addRecords(rd, c.entity, req.Records)
	case c.isRestore:
		err = p.addDeleted(rd, c)
	default:
		err = p.addMatching(rd, c)
	}
	return p, err
}

func (p *Plan) add(rd *store.Reader, rec *crm.Record) {
	p.Targets = append(p.Targets, &Target{Entity: rd.Row(rec).Entity.Name, Record: rec.ID, Seen: rd.Version(rec)})
}

func (p *Plan) addRecords(rd *store.Reader, e *crm.Entity, records []api.MassRecord) error {
	added := map[crm.RecordID]bool{}
	for _, r := range records {
		id, err := crm.ParseRecordID(r.ID)
		if err != nil {
			return app.Invalid("records", "%s", err.Error())
		}
		t := &Target{Entity: e.Name, Record: id}
		rec, err := rd.Record(e.ID, id)
		switch {
		case err != nil:
			return err
		case rec == nil:
			t.fail(notFound(id))
		case r.ETag == "":
			t.Seen = rd.Version(rec)
		default:
			if t.Seen, err = crm.ParseVersion(r.ETag); err != nil {
				return app.WithParam("records", err)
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
		page, err := rd.ListFunc(list, func(rec *crm.Record) error { p.add(rd, rec); return nil })
		if err != nil {
			return err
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
	entity    *crm.Entity
	where     *query.Expr
	ops       []crm.Op // the ops to apply to each record; Record and BaseVersion are not set
	isRestore bool
}

func parseChange(schema *crm.Schema, req api.MassUpdate, zoneName string, opts query.Options) (c change, err error) {
	kind, ok := map[api.MassVerb]crm.OpKind{api.MassPatch: crm.OpPatch, api.MassDelete: crm.OpDelete, api.MassRestore: crm.OpRestore}[req.Verb]
	if !ok {
		return c, app.Invalid("verb", "unknown verb %q; use patch, delete, restore or undo", app.Truncate(string(req.Verb)))
	}
	if c.entity, err = app.EntityOf(schema, req.Entity); err != nil {
		return c, err
	}
	if opts.Zone, err = app.TimeZone(zoneName); err != nil {
		return c, err
	}
	// The filter is stored as plaintext. That is safe because Parse rejects conditions on encrypted fields.
	if c.where, err = query.ParseWith(schema, c.entity, req.Filter, opts); err != nil {
		return c, app.WithParam("filter", err)
	}
	switch fields := len(req.Set) + len(req.Add) + len(req.Remove); {
	case kind == crm.OpPatch && fields == 0:
		err = app.Invalid("set", "a patch needs at least one field in set, add or remove")
	case kind == crm.OpPatch:
		c.ops, err = patchOps(c.entity, req)
	case fields > 0:
		err = app.Invalid("set", "a %s changes no fields; omit set, add and remove", req.Verb)
	default:
		c.ops, c.isRestore = []crm.Op{{Kind: kind, Entity: c.entity.ID}}, kind == crm.OpRestore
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
				return nil, app.Invalid(name, "add and remove need a multi-value field, such as tags, and at least one element")
			}
			raw, err := json.Marshal(delta.sets[name])
			if err != nil {
				return nil, err
			}
			cell, err := parseInput(e, name, raw)
			if err != nil {
				return nil, err
			}
			ops = append(ops, crm.Op{Kind: delta.kind, Entity: e.ID, Cells: []crm.Input{cell}})
		}
	}
	var cells []crm.Input
	for _, name := range slices.Sorted(maps.Keys(req.Set)) {
		cell, err := parseInput(e, name, req.Set[name])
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

func parseInput(e *crm.Entity, name string, raw json.RawMessage) (crm.Input, error) {
	f, err := app.WritableField(e, name)
	if err != nil {
		return crm.Input{}, err
	}
	v, err := f.ParseJSON(raw)
	if err == nil && f.Kind == crm.Encrypted && !v.IsNull() { // the request is stored as plain text
		err = app.Invalid(name, "the field is encrypted; edit the records one at a time")
	}
	return crm.Input{Field: f.ID, Value: v}, err
}

// matches reports whether the change applies to a record as it is now.
func (c change) matches(rd *store.Reader, rec *crm.Record) (bool, error) {
	switch {
	case rec.Deleted != c.isRestore || rec.Merged() || rec.Erased():
		return false, nil
	case c.isRestore:
		if withParent, err := app.DeletedWithParent(rd, c.entity, rec); withParent || err != nil {
			return false, err
		}
	}
	return app.Matches(rd, c.where, rec)
}

// ChangesPrivileges reports whether the plan changes permissions, and so requires step-up authentication.
func (p *Plan) ChangesPrivileges(rd *store.Reader) (found bool, err error) {
	scratch := &Plan{ID: p.ID, Request: p.Request}
	for _, t := range p.Targets {
		scratch.Targets = append(scratch.Targets, new(*t))
	}
	err = scratch.dryRun(rd, func(_ *Target, ops []crm.Op) bool {
		found = access.ChangesPrivileges(rd.Schema(), ops)
		return !found && (ops == nil || p.Request.Verb == api.MassUndo) // except in an undo, all records get the same ops, so checking one is enough
	})
	return found, err
}

// Secrets returns the secrets that app.FindSecrets detects in the text values that the plan sets. Every
// record gets the same values, so they are listed for the first record only.
func (p *Plan) Secrets(schema *crm.Schema) ([]app.Secret, error) {
	if p.Request.Verb != api.MassPatch || len(p.Targets) == 0 {
		return nil, nil
	}
	c, err := parseChange(schema, p.Request, p.Zone, query.Options{Segments: query.AnySegment})
	for i := range c.ops {
		c.ops[i].Record = p.Targets[0].Record
	}
	return app.FindSecrets(schema, c.ops), err
}

// Limits on the records that are reported individually.
const (
	maxExamples  = 5
	maxProblems  = 100
	maxReversals = 100
)

// SharedDeletions returns the records that the plan has yet to delete, if all sites share them, as they do queues.
func (p *Plan) SharedDeletions(schema *crm.Schema) (ids []crm.RecordID) {
	e := schema.Entity(p.Request.Entity)
	if p.Request.Verb != api.MassDelete || e == nil || e.Home != crm.HomeShared || e.ID.IsSystem() {
		return nil
	}
	for _, t := range p.Targets {
		if t.Status.queued() {
			ids = append(ids, t.Record)
		}
	}
	return ids
}

// dryRun calls fn with each queued target and its ops until fn returns false. For a target that needs no
// ops, it sets the status and passes nil.
func (p *Plan) dryRun(rd *store.Reader, fn func(*Target, []crm.Op) bool) error {
	for _, batch := range p.batches() {
		ed, err := p.newEditor(rd, batch)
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

// Problems returns the first maxProblems problems, with the record titles that are visible to rd.
func (p *Plan) Problems(rd *store.Reader) ([]api.SkippedRecord, error) {
	out := []api.SkippedRecord{}
	for _, t := range p.Targets {
		for _, problem := range t.Problems {
			skipped := api.SkippedRecord{ID: t.Record.String(), Entity: t.Entity, Field: problem.Field, Code: problem.Code, Reason: problem.Message}
			if e := rd.Schema().Entity(t.Entity); e != nil {
				rec, err := rd.Record(e.ID, t.Record)
				if err != nil {
					return nil, err
				}
				if rec != nil {
					skipped.Title = e.TitleOf(rec)
				}
			}
			if out = append(out, skipped); len(out) == maxProblems {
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
