package httpapi

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// maxExamples is how many records that break a rule a trial names.
const maxExamples = 10

// A RuleText is a rule as it is tried: with the fields of the entity "rule".
type RuleText struct {
	Name       string `json:"name,omitempty"`
	Entity     string `json:"entity"`
	Kind       string `json:"kind,omitempty"` // a crm.RuleKind; validation by default
	Field      string `json:"field,omitempty"`
	Expression string `json:"expression"`
	Message    string `json:"message,omitempty"`

	Record string `json:"record,omitempty"` // id of the only record to try it on
	Last   int    `json:"last,omitempty"`   // how many of the newest records to try it on, at most 1000; 0: all
}

// A RuleTrial says what a rule would mean for the records that this node has.
type RuleTrial struct {
	Checked  int           `json:"checked"`  // records looked at
	Broken   int           `json:"broken"`   // that break the rule, or would get another value
	Examples []RuleExample `json:"examples"` // of those, the first ones
}

// A RuleExample is a record that breaks a rule.
type RuleExample struct {
	ID      string `json:"id"`
	Title   string `json:"title"`
	Message string `json:"message"`
}

// testRule answers POST /api/v1/rules/test with a RuleText. Nothing is changed.
func (s *Server) testRule(w http.ResponseWriter, r *http.Request, caller Caller) error {
	t := RuleText{Kind: string(crm.RuleValidation)}
	if err := readShape(w, r, shape{"name": &t.Name, "entity": &t.Entity, "kind": &t.Kind, "field": &t.Field, "expression": &t.Expression, "message": &t.Message, "record": &t.Record, "last": &t.Last}); err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "report", func(rd *store.Reader, p *page) (int, error) {
		out, err := t.try(r.Context(), rd)
		if err != nil {
			return out.Checked, err
		}
		return out.Checked, p.marshal(out)
	})
}

func (t RuleText) try(ctx context.Context, rd *store.Reader) (RuleTrial, error) {
	out := RuleTrial{Examples: []RuleExample{}}
	kinds := rd.Schema().EntityByID(crm.EntityRule).FieldByID(crm.RuleKindField)
	if err := kinds.Check(crm.ChoiceValue(t.Kind)); err != nil {
		return out, err
	}
	trial, err := rule.NewTrial(rd.Schema(), &crm.Rule{Name: t.Name, Entity: t.Entity, Kind: crm.RuleKind(t.Kind), Field: t.Field, Expression: t.Expression, Message: t.Message, Active: true})
	if err != nil {
		return out, err
	}
	for rec, err := range t.records(rd, trial.Entity()) {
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
			out.Examples = append(out.Examples, RuleExample{rec.ID.String(), trial.Entity().TitleOf(rec), message})
		}
	}
	return out, nil
}

// records yields those to try the rule on.
func (t RuleText) records(rd *store.Reader, e *crm.Entity) iter.Seq2[*crm.Record, error] {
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

// A RuleApplied says how far a computed field has come.
type RuleApplied struct {
	Checked int    `json:"checked"`        // records looked at
	Changed int    `json:"changed"`        // that had another value
	Kept    int    `json:"kept"`           // that keep theirs, because with the new one they would break a rule
	Next    string `json:"next,omitempty"` // cursor to go on with; "" at the end
}

// applyRule answers POST /api/v1/rules/apply {"name":…,"cursor":…}: it has the next records
// decided anew whose field is not what the rule computes.
func (s *Server) applyRule(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var name, cursor string
	if err := readShape(w, r, shape{"name": &name, "cursor": &cursor}); err != nil {
		return err
	}
	var out RuleApplied
	ed, err := s.plan(w, r, caller, func(rd *store.Reader, ed *edit) (err error) {
		ed.Intent = "rule.apply"
		ed.Ops, out, err = stale(rd, name, cursor)
		return err
	})
	if err == nil && len(ed.Ops) > 0 {
		out.Kept, err = s.decideAnew(r.Context(), caller, ed.Request)
		out.Changed -= out.Kept
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

// decideAnew commits the request, by halves where a record in it would break a rule, and
// returns how many do.
func (s *Server) decideAnew(ctx context.Context, caller Caller, req crm.Request) (int, error) {
	_, err := s.cfg.App.Commit(ctx, caller.Caller, req)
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
	kept, err := s.decideAnew(ctx, caller, one)
	if err != nil {
		return kept, err
	}
	more, err := s.decideAnew(ctx, caller, two)
	return kept + more, err
}

// stale returns ops without fields for the records of a page that the rule is to work out.
func stale(rd *store.Reader, name, cursor string) ([]crm.Op, RuleApplied, error) {
	var out RuleApplied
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
	return ops, RuleApplied{Checked: len(page.Records), Changed: len(ops), Next: page.Next}, nil
}

// ApplyRule brings the next records that are there already to what a computed field of
// theirs should be; cursor is "" first, and then the Next of the call before.
func (c *Client) ApplyRule(ctx context.Context, name, cursor string) (RuleApplied, error) {
	var out RuleApplied
	_, err := c.do(ctx, request{method: "POST", path: path("rules", "apply"), body: map[string]string{"name": name, "cursor": cursor}}, &out)
	return out, err
}

// TestRule says what a rule would mean for the records of the node. Nothing is changed.
func (c *Client) TestRule(ctx context.Context, t RuleText) (RuleTrial, error) {
	var out RuleTrial
	_, err := c.do(ctx, request{method: "POST", path: path("rules", "test"), body: t}, &out)
	return out, err
}
