package rule

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// What of one entity may be in force: every edit of a record is judged by all of it.
const (
	MaxRules = 100
	MaxTotal = 32 << 10 // bytes of the expressions
)

// A set is the compiled rules of a schema, by entity, in force or not compiled: one that
// does not fit the schema is left out, as if it was switched off.
type set map[crm.EntityID]*entityRules

// entityRules are the rules in force of one entity.
type entityRules struct {
	defaults []*compiled
	computed []*compiled // each after those that it reads
	demands  []*compiled // of the other kinds
}

// A compiled rule.
type compiled struct {
	*crm.Rule
	entity *crm.Entity
	field  *crm.Field // that it is about; nil: none
	expr   *Expr
	reads  []crm.FieldID // of the record itself, field included
	late   bool          // of a computed field: it follows from totals, which come first
}

// setKey is what a schema keeps its set under.
type setKey struct{}

// setOf returns the rules of a schema, compiled once.
func setOf(s *crm.Schema) set {
	return s.Compiled(setKey{}, func(s *crm.Schema) any { return compileAll(s) }).(set)
}

func compileAll(s *crm.Schema) set {
	out := set{}
	for _, rule := range s.Rules {
		if !rule.Active {
			continue
		}
		c, err := compileRule(s, rule)
		if err != nil {
			continue
		}
		rules := out[c.entity.ID]
		if rules == nil {
			rules = &entityRules{}
			out[c.entity.ID] = rules
		}
		rules.add(c)
	}
	for _, rules := range out {
		rules.computed, _ = inOrder(rules.computed)
	}
	return out
}

func (r *entityRules) add(c *compiled) {
	switch c.Kind {
	case crm.RuleDefault:
		r.defaults = append(r.defaults, c)
	case crm.RuleComputed:
		r.computed = append(r.computed, c)
	default:
		r.demands = append(r.demands, c)
	}
}

// inOrder puts each computed field after those that it reads, and else keeps the order.
// It also returns the first rule that waits for itself, and leaves out those that do.
func inOrder(rules []*compiled) (out []*compiled, circular *compiled) {
	for rest := slices.Clone(rules); len(rest) > 0; {
		i := slices.IndexFunc(rest, func(c *compiled) bool {
			return !slices.ContainsFunc(rest, func(o *compiled) bool { return slices.Contains(c.expr.own(), o.field.ID) })
		})
		if i < 0 {
			return out, rest[0]
		}
		rest[i].late = rest[i].followsTotals(out)
		out, rest = append(out, rest[i]), slices.Delete(rest, i, i+1)
	}
	return out, nil
}

// followsTotals reports whether the rule reads a total, or one of the fields computed
// before it that does.
func (c *compiled) followsTotals(before []*compiled) bool {
	return slices.ContainsFunc(c.expr.own(), func(f crm.FieldID) bool {
		return derive.Follows(c.entity, c.entity.FieldByID(f)) || slices.ContainsFunc(before, func(o *compiled) bool { return o.late && o.field.ID == f })
	})
}

// Dated returns the entities of which a rule in force reads when a record was made or last
// changed before the edit that is judged.
func Dated(s *crm.Schema) (out []crm.EntityID) {
	for _, rules := range setOf(s) {
		for _, c := range slices.Concat(rules.defaults, rules.computed, rules.demands) {
			for _, s := range c.expr.slots {
				if p := s.path; p != nil && (p.Field.ID == crm.FieldCreatedAt || p.Field.ID == crm.FieldUpdatedAt && (s.was || p.Link != nil)) {
					out = append(out, p.Entity.ID)
				}
			}
		}
	}
	return out
}

// own returns the fields of the record as it is that the expression reads.
func (x *Expr) own() (out []crm.FieldID) {
	for _, s := range x.slots {
		if s.path != nil && s.path.Link == nil && !s.was {
			out = append(out, s.path.Field.ID)
		}
	}
	return out
}

// touched reports whether the edit made the record, or changed a value that the rule is
// about or reads: else it is not the edit that breaks the rule.
func (c *compiled) touched(was, now *crm.Record) bool {
	return was == nil || slices.ContainsFunc(c.reads, func(f crm.FieldID) bool { return !was.Value(f).Equal(now.Value(f)) })
}
