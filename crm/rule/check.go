package rule

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Check validates a rule against the schema and returns a [crm.Error] if it is invalid. Errors in the
// expression are those of [Compile].
func Check(s *crm.Schema, r *crm.Rule) error {
	_, err := compileRule(s, r)
	return err
}

func invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

func compileRule(s *crm.Schema, r *crm.Rule) (*compiledRule, error) {
	c := &compiledRule{Rule: r, entity: s.Entity(r.Entity)}
	if c.entity == nil || c.entity.System {
		message := "a rule must apply to an existing non-system entity" + query.Suggest(r.Entity, s.EntityNames())
		return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: r.Entity, Message: message}
	}
	if err := c.findField(); err != nil {
		return nil, err
	}
	var err error
	if c.assigns() {
		c.expr, err = Compile(s, c.entity, r.Expression)
	} else {
		c.expr, err = CompileCondition(s, c.entity, r.Expression)
	}
	if err != nil {
		return nil, err
	}
	for _, slot := range c.expr.slots {
		if p := slot.path; p != nil {
			f := p.Field.ID
			if p.Link != nil {
				f = p.Link.From.Field.ID
			}
			c.reads = append(c.reads, f)
		}
	}
	if c.field != nil {
		c.reads = append(c.reads, c.field.ID)
	}
	slices.Sort(c.reads)
	c.reads = slices.DeleteFunc(slices.Compact(c.reads), func(f crm.FieldID) bool { return f == crm.FieldUpdatedAt || f == crm.FieldUpdatedBy })
	if c.assigns() {
		return c, c.checkAssignment()
	}
	return c, nil
}

// assigns reports whether the rule assigns a value to its field.
func (c *compiledRule) assigns() bool { return c.Kind == crm.RuleDefault || c.Kind == crm.RuleComputed }

func (c *compiledRule) findField() error {
	name := c.Rule.Field
	if name == "" {
		if c.Kind == crm.RuleValidation {
			return nil
		}
		return &crm.Error{Code: crm.CodeRequired, Item: "field", Message: fmt.Sprintf("a rule of kind %s needs a field", c.Kind)}
	}
	names := []string{}
	for _, f := range c.entity.Fields {
		names = append(names, f.Name)
	}
	if c.field = c.entity.Field(name); c.field == nil || c.field.ID < crm.FirstField {
		message := fmt.Sprintf("%s has no editable field %q%s", c.entity.Name, name, query.Suggest(name, names))
		return &crm.Error{Code: crm.CodeUnknownField, Item: "field", Message: message}
	}
	return nil
}

// checkAssignment checks that the expression's result can be assigned to the field.
func (c *compiledRule) checkAssignment() error {
	f := c.field
	if got, want := c.expr.resultType, typeOf(f.Kind); !got.IsExactType(want) && got.TypeName() != "null_type" {
		return invalid("expression", "the expression returns a %s, but %s needs a %s", got, f.Name, want)
	}
	if f.ReadOnly || f.Name == c.entity.Parent || f.Name == field.Territory {
		return invalid("field", "a rule cannot set %s: it is the record's parent or territory, or is read-only", f.Name)
	}
	if err := c.expr.checkStorable(f); err != nil {
		return err
	}
	if c.Kind == crm.RuleDefault {
		return nil
	}
	if f.Unique || f.Immutable || f.ConflictPolicy() == crm.Transition || f.ConflictPolicy() == crm.Counter {
		return invalid("field", "%s cannot be computed: it is unique, immutable, a counter or restricted to transitions", f.Name)
	}
	if derive.IsOutput(c.entity, f) {
		return invalid("field", "%s is already derived from other records and cannot be computed by a rule", f.Name)
	}
	for _, s := range c.expr.slots {
		switch {
		case s.path != nil && s.path.Link != nil:
			return invalid("expression", "%s belongs to another record, whose changes would not update this field: "+
				"a computed field can only read its own record", s.path)
		case s.path != nil && !s.readsPrevious && s.path.Field == f:
			return invalid("expression", "%s would depend on itself", f.Name)
		}
	}
	return nil
}

// checkSavedRules validates the rules that the mutation saves and those that depend on metadata that it
// changes, so that every active rule compiles.
func checkSavedRules(d *decide.Draft) error {
	rules, saved, entities, redefinedName := slices.Clone(d.Schema().Rules), []crm.RecordID(nil), []string(nil), ""
	for was, now := range d.Changes() {
		switch now.Entity {
		case crm.EntityRule:
			rules = slices.DeleteFunc(rules, func(r *crm.Rule) bool { return r.ID == now.ID })
			if !now.Deleted {
				r := crm.RuleOf(now)
				rules, saved, entities = append(rules, r), append(saved, r.ID), append(entities, r.Entity)
			}
		case crm.EntityEntity, crm.EntityField:
			if was != nil && redefinedName == "" {
				redefinedName = now.Value(crm.MetaName).Str()
			}
		default:
			if e := d.Schema().EntityByID(now.Entity); e.OptionSource && now.Deleted && redefinedName == "" {
				redefinedName = e.TitleOf(now)
			}
		}
	}
	if len(saved) == 0 && redefinedName == "" {
		return nil
	}
	active := map[string][]*compiledRule{}
	for _, r := range rules {
		isSaved := slices.Contains(saved, r.ID)
		if !isSaved && (!r.Active || redefinedName == "" && !slices.Contains(entities, r.Entity)) {
			continue
		}
		c, err := compileRule(d.NextSchema(), r)
		switch {
		case err == nil && r.Active:
			active[r.Entity] = append(active[r.Entity], c)
		case err == nil, !r.Active && !definitionChanged(d, r):
		case isSaved:
			return d.Refuse(ruleError(r, err))
		default:
			message := fmt.Sprintf("this change would break the rule %q: edit or deactivate the rule first", r.Name)
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: redefinedName, Message: message, Err: err})
		}
	}
	return checkRuleSets(d, active)
}

// definitionChanged reports whether the mutation creates the rule or changes its definition. A rule that
// no longer compiles can still be deactivated without other changes.
func definitionChanged(d *decide.Draft, r *crm.Rule) bool {
	i := slices.IndexFunc(d.Schema().Rules, func(o *crm.Rule) bool { return o.ID == r.ID })
	if i < 0 {
		return true
	}
	old := d.Schema().Rules[i]
	return old.Expression != r.Expression || old.Entity != r.Entity || old.Kind != r.Kind || old.Field != r.Field
}

// ruleError adds the rule's name to err.
func ruleError(r *crm.Rule, err error) *crm.Error {
	return &crm.Error{Code: crm.CodeOf(err), Item: "rule " + r.Name, Message: err.Error()}
}

// checkRuleSets checks each entity's active rules as a set: size limits, fields computed twice and
// circular dependencies.
func checkRuleSets(d *decide.Draft, active map[string][]*compiledRule) error {
	for _, e := range d.NextSchema().Entities {
		rules, total := active[e.Name], 0
		for _, c := range rules {
			total += len(c.Expression)
		}
		if len(rules) > MaxRules || total > MaxTotalBytes {
			message := fmt.Sprintf("the entity would have %d active rules totaling %d bytes; "+
				"the maximum is %d rules and %d bytes", len(rules), total, MaxRules, MaxTotalBytes)
			return d.Refuse(&crm.Error{Code: crm.CodeTooLarge, Item: e.Name, Message: message})
		}
		computed := slices.DeleteFunc(rules, func(c *compiledRule) bool { return c.Kind != crm.RuleComputed })
		for i, c := range computed {
			if j := slices.IndexFunc(computed, func(o *compiledRule) bool { return o.field == c.field }); j != i {
				return d.Refuse(ruleError(c.Rule, invalid("field", "%s is already computed by the rule %q", c.field.Name, computed[j].Name)))
			}
		}
		ordered, circular := sortByDependency(computed)
		if i := slices.IndexFunc(ordered, func(c *compiledRule) bool { return c.afterTotals && derive.IsInput(c.entity, c.field) }); circular == nil && i >= 0 {
			circular = ordered[i]
		}
		if c := circular; c != nil {
			return d.Refuse(ruleError(c.Rule, invalid("expression", "%s would depend on itself through other computed fields or totals", c.field.Name)))
		}
	}
	return nil
}
