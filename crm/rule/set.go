package rule

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// Limits on the active rules of one entity, all of which run on every edit of its records.
const (
	MaxRules      = 100
	MaxTotalBytes = 32 << 10 // total bytes of the expressions
)

// A ruleSet holds the compiled active rules of a schema by entity. A rule that does not compile is
// skipped, as if it were inactive.
type ruleSet map[crm.EntityID]*entityRules

// entityRules holds the active rules of one entity.
type entityRules struct {
	defaults    []*compiledRule
	computed    []*compiledRule // in dependency order
	constraints []*compiledRule // rules of all other kinds
}

// A compiledRule is a rule with its compiled expression and its resolved entity and field.
type compiledRule struct {
	*crm.Rule
	entity      *crm.Entity
	field       *crm.Field // target field, or nil
	expr        *Expr
	reads       []crm.FieldID // fields of the record itself that the rule reads, plus the target field
	afterTotals bool          // the rule reads a result of package derive, so it runs after that package
}

// ruleSetKey is the key under which a schema caches its ruleSet.
type ruleSetKey struct{}

// ruleSetOf returns the schema's compiled rules, which are cached.
func ruleSetOf(s *crm.Schema) ruleSet {
	return s.Compiled(ruleSetKey{}, func(s *crm.Schema) any { return compileAll(s) }).(ruleSet)
}

func compileAll(s *crm.Schema) ruleSet {
	out := ruleSet{}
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
		rules.computed, _ = sortByDependency(rules.computed)
	}
	return out
}

func (r *entityRules) add(c *compiledRule) {
	switch c.Kind {
	case crm.RuleDefault:
		r.defaults = append(r.defaults, c)
	case crm.RuleComputed:
		r.computed = append(r.computed, c)
	default:
		r.constraints = append(r.constraints, c)
	}
}

// sortByDependency returns the computed rules in a stable topological order. If there is a cycle, it omits
// the rules that cannot be ordered and returns the first of them as circular.
func sortByDependency(rules []*compiledRule) (out []*compiledRule, circular *compiledRule) {
	for rest := slices.Clone(rules); len(rest) > 0; {
		i := slices.IndexFunc(rest, func(c *compiledRule) bool {
			return !slices.ContainsFunc(rest, func(o *compiledRule) bool { return slices.Contains(c.expr.ownFields(), o.field.ID) })
		})
		if i < 0 {
			return out, rest[0]
		}
		rest[i].afterTotals = rest[i].dependsOnTotals(out)
		out, rest = append(out, rest[i]), slices.Delete(rest, i, i+1)
	}
	return out, nil
}

// dependsOnTotals reports whether the rule reads a total, directly or through one of the rules in before.
func (c *compiledRule) dependsOnTotals(before []*compiledRule) bool {
	return slices.ContainsFunc(c.expr.ownFields(), func(f crm.FieldID) bool {
		computesFromTotals := func(o *compiledRule) bool { return o.afterTotals && o.field.ID == f }
		return derive.IsOutput(c.entity, c.entity.FieldByID(f)) || slices.ContainsFunc(before, computesFromTotals)
	})
}

// TimestampDependencies returns the entities for which an active rule reads a timestamp that predates the
// current edit: a record's creation time, its previous update time, or the update time of a linked record.
func (Business) TimestampDependencies(s *crm.Schema) (out []crm.EntityID) {
	for _, rules := range ruleSetOf(s) {
		for _, c := range slices.Concat(rules.defaults, rules.computed, rules.constraints) {
			for _, s := range c.expr.slots {
				if p := s.path; p != nil && (p.Field.ID == crm.FieldCreatedAt || p.Field.ID == crm.FieldUpdatedAt && (s.readsPrevious || p.Link != nil)) {
					out = append(out, p.Entity.ID)
				}
			}
		}
	}
	return out
}

// ownFields returns the fields whose current values the expression reads from the record itself.
func (x *Expr) ownFields() (out []crm.FieldID) {
	for _, s := range x.slots {
		if s.path != nil && s.path.Link == nil && !s.readsPrevious {
			out = append(out, s.path.Field.ID)
		}
	}
	return out
}

// affectedBy reports whether the edit created the record or changed a field that the rule reads or
// targets. If not, the edit cannot be the cause of a violation.
func (c *compiledRule) affectedBy(was, now *crm.Record) bool {
	return was == nil || slices.ContainsFunc(c.reads, func(f crm.FieldID) bool { return !was.Value(f).Equal(now.Value(f)) })
}
