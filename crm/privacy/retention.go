package privacy

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// An Action is what a retention rule does with records that are older than its months.
type Action string

// The actions. Keep is about the time before: an erasure leaves such a record.
const (
	Keep      Action = "keep"
	Delete    Action = "delete"    // for good
	Anonymise Action = "anonymise" // what can be counted stays
	Ask       Action = "ask"       // they are listed, and somebody decides
)

// A Rule is a retention rule.
type Rule struct {
	Name   string
	Record *crm.Record
	Entity *crm.Entity
	Where  *query.Expr
	From   *crm.Field // a date or time; nil: when the record was changed last
	Months int
	Action Action
	Active bool
	Why    string
}

// Rules returns the retention rules, by id. One that names what there is not any more is left
// out, and its name is in broken.
func Rules(v Records) (rules []Rule, broken []string, err error) {
	e := v.Schema().Entity("retention_rule")
	if e == nil {
		return nil, nil, nil
	}
	for rec, err := range v.Scan(e) {
		if err != nil {
			return nil, nil, err
		}
		r, err := RuleOf(v.Schema(), e, rec)
		if err != nil {
			broken = append(broken, r.Name)
			continue
		}
		rules = append(rules, r)
	}
	return rules, broken, nil
}

// RuleOf reads one retention rule, of the entity e.
func RuleOf(s *crm.Schema, e *crm.Entity, rec *crm.Record) (r Rule, err error) {
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return rec.Value(f.ID)
		}
		return crm.Value{}
	}
	r = Rule{Name: value("name").Str(), Record: rec, Months: int(value("months").Int()), Action: Action(value("action").Str()), Active: value("active").Bool(), Why: value("reason").Str()}
	if r.Entity = s.Entity(value("entity").Str()); r.Entity == nil || r.Entity.System {
		return r, &crm.Error{Code: crm.CodeUnknownEntity, Op: "read retention rule", Item: r.Name, Message: "it is about an entity that there is not"}
	}
	if from := value("counted_from").Str(); from != "" && from != "updated_at" {
		if r.From = r.Entity.Field(from); r.From == nil || r.From.Kind != crm.Date && r.From.Kind != crm.Instant {
			return r, &crm.Error{Code: crm.CodeUnknownField, Op: "read retention rule", Item: r.Name, Message: "counted_from names a date or time of " + r.Entity.Name + ", or updated_at"}
		}
	}
	if r.Months < 1 {
		return r, &crm.Error{Code: crm.CodeInvalid, Op: "read retention rule", Item: r.Name, Message: "months is 1 or more"}
	}
	r.Where, err = query.Parse(s, r.Entity, value("condition").Str())
	return r, err
}

// Until returns when the record is as old as the rule says.
func (r Rule) Until(rec *crm.Record) time.Time {
	at := rec.Stamp.HLC.Time()
	if r.From != nil {
		v := rec.Value(r.From.ID)
		if v.IsNull() {
			v = rec.Value(crm.FieldCreatedAt)
		}
		at = v.Time()
	}
	return at.AddDate(0, r.Months, 0)
}

// Holds are the active rules that keep records.
func Holds(rules []Rule) (out []Rule) {
	for _, r := range rules {
		if r.Active && r.Action == Keep {
			out = append(out, r)
		}
	}
	return out
}

// fits reports whether the rule is about the record.
func (r Rule) fits(v crm.View, rec *crm.Record) (ok bool, err error) {
	if rec.Entity != r.Entity.ID || rec.Deleted {
		return false, nil
	}
	ok = r.Where.Match(func(p *query.Path) crm.Value {
		if p.Link == nil {
			return p.Of(rec.Value(p.Field.ID))
		}
		far, failed := v.Record(p.Entity.ID, rec.Value(p.Link.ID).Link())
		if failed != nil {
			err = failed
		}
		return p.Value(far)
	})
	return ok && err == nil, err
}

// A Due is what a retention rule would do now.
type Due struct {
	Rule    Rule
	Count   int
	Records []*crm.Record // at most the number asked for
	Held    int           // records that another rule keeps
}

// DueOf counts the records whose time is over by the rule, and returns the first of them.
func DueOf(v Records, r Rule, holds []Rule, now time.Time, most int) (d Due, err error) {
	d.Rule = r
	for rec, err := range v.Scan(r.Entity) {
		if err != nil {
			return d, err
		}
		if ok, err := r.fits(v, rec); !ok || err != nil || rec.Erased() || r.Until(rec).After(now) {
			if err != nil {
				return d, err
			}
			continue
		}
		held, err := isHeld(v, holds, r.Entity, rec, now)
		if err != nil {
			return d, err
		}
		if held {
			d.Held++
			continue
		}
		if d.Count++; len(d.Records) < most {
			d.Records = append(d.Records, rec)
		}
	}
	return d, nil
}

// isHeld reports whether a rule keeps the record, or a paper that links to it.
func isHeld(v crm.View, holds []Rule, e *crm.Entity, rec *crm.Record, now time.Time) (bool, error) {
	for _, h := range holds {
		if ok, err := h.fits(v, rec); err != nil || ok && h.Until(rec).After(now) {
			return err == nil, err
		}
		for _, f := range h.Entity.Fields {
			if f.Kind != crm.Link || f.Target != e.Name {
				continue
			}
			for paper, err := range v.Children(crm.Child{Entity: h.Entity, Field: f}, rec.ID) {
				if err != nil {
					return false, err
				}
				if ok, err := h.fits(v, paper); err != nil || ok && h.Until(paper).After(now) {
					return err == nil, err
				}
			}
		}
	}
	return false, nil
}

// byRule begins the reason of an erasure that a retention rule has made.
const byRule = "retention rule: "

// Request returns the edit that carries out the rule on the records of d, at most 250.
func (d Due) Request(now time.Time, id crm.RecordID) crm.Request {
	field := map[Action]crm.FieldID{Delete: crm.ErasureRecords, Anonymise: crm.ErasureEmptied}[d.Rule.Action]
	var all []string
	for _, rec := range d.Records {
		all = append(all, crm.SubjectText(d.Rule.Entity, rec.ID))
	}
	return crm.Request{Actor: "cluster", Intent: "retention", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityErasure, Record: id, Cells: []crm.Input{
		{Field: field, Value: crm.ChoicesValue(all...)}, {Field: crm.ErasureReason, Value: crm.TextValue(byRule + d.Rule.Name)}, {Field: crm.ErasureRequestedAt, Value: crm.InstantValue(now)}}}}}
}
