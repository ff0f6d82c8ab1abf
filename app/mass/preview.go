package mass

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
	"github.com/tradepost-crm/tradepost/store"
)

// Preview reports what Run would do. It changes the statuses of the targets, so the plan must not be run
// afterwards.
func (p *Plan) Preview(rd *app.Reader) (out api.MassPreview, err error) {
	var first [][]crm.Op
	err = p.dryRun(rd.Reader, func(_ *Target, ops []crm.Op) bool {
		if ops != nil {
			if out.Matched++; len(first) < maxReversals {
				first = append(first, ops)
			}
		}
		return true
	})
	if err != nil {
		return out, err
	}
	out.Examples = []api.SearchHit{}
	for _, ops := range first {
		rec, err := rd.Record(ops[0].Entity, ops[0].Record)
		if err != nil {
			return out, err
		}
		if len(out.Examples) < maxExamples {
			out.Examples = append(out.Examples, rd.SearchHit(rd.Row(rec).Entity, rec))
		}
		if room := maxReversals - len(out.Reversals); p.Request.Verb == api.MassUndo && room > 0 {
			list, err := describeUndo(rd, rec, ops)
			if err != nil {
				return out, err
			}
			out.Reversals = append(out.Reversals, list[:min(len(list), room)]...)
		}
	}
	if out.Irreversible, out.IrreversibleReason, err = p.Irreversible(rd.Reader); err != nil {
		return out, err
	}
	_, out.SkippedValues = Count(p.Targets)
	out.Skipped, err = p.Problems(rd.Reader)
	return out, err
}

// Irreversible returns the number of queued targets whose change could not be undone, and the reason for the first.
func (p *Plan) Irreversible(rd *store.Reader) (n int, reason string, err error) {
	if len(p.Request.Set) == 0 {
		return 0, "", nil
	}
	c, err := parseChange(rd.Schema(), p.Request, p.Zone, app.FilterOptions(rd, nil))
	if err != nil {
		return 0, "", err
	}
	for _, t := range p.Targets {
		rec, err := rd.Record(c.entity.ID, t.Record)
		if err != nil {
			return 0, "", err
		}
		if rec == nil || !t.Status.queued() {
			continue
		}
		for _, in := range c.ops[len(c.ops)-1].Cells { // the patch is the last op
			f, old := c.entity.FieldByID(in.Field), rec.Value(in.Field)
			if _, why := history.Reversal(rd.Row(rec), f, old, in.Value); why != "" {
				n, reason = n+1, cmp.Or(reason, why)
				break
			}
		}
	}
	return n, reason, nil
}

// describeUndo lists what the ops of an undo do to their record.
func describeUndo(rd *app.Reader, rec *crm.Record, ops []crm.Op) (out []api.Reversal, err error) {
	e, after := rd.Row(rec).Entity, rec.WithMutation(&crm.Mutation{Ops: ops})
	hit := rd.SearchHit(e, rec)
	if rec.Merged() { // its values are in the merge record
		merge, err := rd.Record(crm.EntityMerge, crm.MergeID(e.ID, rec.ID))
		if err != nil {
			return nil, err
		}
		hit.Title = merge.Value(crm.MergeTitle).Str()
	}
	switch {
	case slices.ContainsFunc(ops, func(op crm.Op) bool { return !op.MergeSurvivorID().IsZero() }):
		return []api.Reversal{{SearchHit: hit, Action: "merge"}}, nil
	case after.Deleted:
		return []api.Reversal{{SearchHit: hit, Action: "delete"}}, nil
	case rec.Deleted:
		out = append(out, api.Reversal{SearchHit: hit, Action: "restore"})
	}
	for _, f := range e.Fields {
		if rec.Value(f.ID).Equal(after.Value(f.ID)) {
			continue
		}
		from, fromErr := display(rd, f, rec.Value(f.ID))
		to, toErr := display(rd, f, after.Value(f.ID))
		if err := cmp.Or(fromErr, toErr); err != nil {
			return nil, err
		}
		out = append(out, api.Reversal{SearchHit: hit, Action: "change", Field: f.Name, From: from, To: to})
	}
	return out, nil
}

// display returns a short text for a value. It shows a link as its record's title, and hides an encrypted value.
func display(rd *app.Reader, f *crm.Field, v crm.Value) (string, error) {
	switch target := rd.Schema().Entity(f.Target); {
	case v.IsNull():
		return "", nil
	case f.Kind == crm.Encrypted:
		return "••••", nil
	case f.Kind == crm.Link && target != nil:
		title, err := rd.Title(target.ID, v.Link())
		return cmp.Or(title, v.String()), err
	}
	return app.Truncate(f.Display(v).String()), nil
}
