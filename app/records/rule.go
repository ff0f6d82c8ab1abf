package records

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

// maxExamples is how many records that break a rule a trial names.
const maxExamples = 10

// TestRule counts the records that would break a rule. It changes nothing.
func TestRule(ctx context.Context, c *app.Call, t api.RuleText) (api.RuleTrial, error) {
	t.Kind = cmp.Or(t.Kind, string(crm.RuleValidation))
	out, err := app.Query(ctx, c, func(rd *app.Reader) (api.RuleTrial, error) { return tryRule(ctx, t, rd) })
	c.Scanned += out.Checked
	return out, err
}

func tryRule(ctx context.Context, t api.RuleText, rd *app.Reader) (api.RuleTrial, error) {
	out := api.RuleTrial{Examples: []api.RuleExample{}}
	kinds := rd.Schema().EntityByID(crm.EntityRule).FieldByID(crm.RuleKindField)
	if err := kinds.Check(crm.ChoiceValue(t.Kind)); err != nil {
		return out, err
	}
	trial, err := rule.NewTrial(rd.Schema(), &crm.Rule{Name: t.Name, Entity: t.Entity, Kind: crm.RuleKind(t.Kind), Field: t.Field, Expression: t.Expression, Message: t.Message, Active: true})
	if err != nil {
		return out, err
	}
	for rec, err := range ruleRecords(t, rd, trial.Entity()) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return out, err
		}
		message, err := trial.Of(rec, rd.Record)
		if err != nil {
			return out, err
		}
		out.Checked++
		if message == "" {
			continue
		}
		if out.Broken++; out.Broken <= maxExamples {
			out.Examples = append(out.Examples, api.RuleExample{ID: rd.Disclose(rec.ID), Title: trial.Entity().TitleOf(rec), Message: message})
		}
	}
	return out, nil
}

// ruleRecords yields those to try the rule on.
func ruleRecords(t api.RuleText, rd *app.Reader, e *crm.Entity) iter.Seq2[*crm.Record, error] {
	if t.Record == "" && t.Last == 0 {
		return rd.Scan(e)
	}
	return func(yield func(*crm.Record, error) bool) {
		if t.Record != "" {
			id, err := crm.ParseRecordID(t.Record)
			if err != nil {
				yield(nil, app.Invalid("record", "%q is no id", app.Truncate(t.Record)))
				return
			}
			rec, err := rd.Record(e.ID, id)
			if err == nil && (rec == nil || rec.Deleted) {
				err = &crm.Error{Code: crm.CodeNotFound, Item: e.Name + "/" + t.Record, Message: "there is no such record"}
			}
			yield(rec, err)
			return
		}
		if t.Last < 0 || t.Last > query.MaxLimit {
			yield(nil, app.Invalid("last", "want 1 to %d", query.MaxLimit))
			return
		}
		page, err := rd.List(query.List{Entity: e, Sort: []query.Key{{Field: e.FieldByID(crm.FieldIDField), Desc: true}}, Limit: t.Last})
		if err != nil {
			yield(nil, err)
			return
		}
		for _, rec := range page.Records {
			if !yield(rec, nil) {
				return
			}
		}
	}
}

// appliedPage is how many records a request looks at that applies a rule.
const appliedPage = 500

// ApplyRule recomputes a field for the next page of records, where its value is not what the rule
// computes.
func ApplyRule(ctx context.Context, c *app.Call, in api.ApplyRuleRequest) (out api.RuleApplied, err error) {
	if _, err := c.Replay(ctx); err != nil {
		return out, err
	}
	ed, err := c.Plan(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
		// A retry computes whatever is still stale, so no edit counts as the request's last.
		ed.Intent, ed.Result.More = "rule.apply", true
		ed.Ops, out, err = stale(rd, in.Name, in.Cursor)
		return err
	})
	if err == nil && len(ed.Ops) > 0 {
		out.Kept, err = decideAnew(ctx, c, ed.Request)
		out.Changed -= out.Kept
	}
	return out, err
}

// decideAnew commits the request, by halves where a record in it would break a rule, and
// returns how many do.
func decideAnew(ctx context.Context, c *app.Call, req crm.Request) (int, error) {
	_, err := c.Commit(ctx, req)
	_, rejected := errors.AsType[*app.Rejection](err)
	broken := rejected || crm.CodeOf(err) == crm.CodeRule
	switch {
	case !broken:
		return 0, err
	case len(req.Ops) == 1:
		return 1, nil
	}
	one, two := req, req
	one.Ops, two.Ops = req.Ops[:len(req.Ops)/2], req.Ops[len(req.Ops)/2:]
	kept, err := decideAnew(ctx, c, one)
	if err != nil {
		return kept, err
	}
	more, err := decideAnew(ctx, c, two)
	return kept + more, err
}

// stale returns ops without fields for the records of a page that the rule is to work out.
func stale(rd *app.Reader, name, cursor string) ([]crm.Op, api.RuleApplied, error) {
	var out api.RuleApplied
	i := slices.IndexFunc(rd.Schema().Rules, func(r *crm.Rule) bool { return r.Name == name && r.Active && r.Kind == crm.RuleComputed })
	if i < 0 {
		return nil, out, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no rule of that name that is in force computes a field"}
	}
	trial, err := rule.NewTrial(rd.Schema(), rd.Schema().Rules[i])
	if err != nil {
		return nil, out, err
	}
	page, err := rd.List(query.List{Entity: trial.Entity(), Limit: appliedPage, Cursor: cursor})
	if err != nil {
		return nil, out, err
	}
	var ops []crm.Op
	for _, rec := range page.Records {
		message, err := trial.Of(rec, rd.Record)
		if err != nil {
			return nil, out, err
		}
		if message != "" {
			ops = append(ops, crm.Op{Kind: crm.OpPatch, Entity: rec.Entity, Record: rec.ID, Seen: rd.Token(rec)})
		}
	}
	return ops, api.RuleApplied{Checked: len(page.Records), Changed: len(ops), Next: page.Next}, nil
}
