package rule

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Check reports what keeps a rule from being in force under the schema. The error is a
// [crm.Error]; of a mistake in the expression it is that of [Compile].
func Check(s *crm.Schema, r *crm.Rule) error {
	_, err := compileRule(s, r)
	return err
}

func invalid(item, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: item, Message: fmt.Sprintf(format, args...)}
}

func compileRule(s *crm.Schema, r *crm.Rule) (*compiled, error) {
	c := &compiled{Rule: r, entity: s.Entity(r.Entity)}
	if c.entity == nil || c.entity.System {
		return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: r.Entity, Message: "a rule is about an entity that people work with" + query.Suggest(r.Entity, s.Names())}
	}
	if err := c.findField(); err != nil {
		return nil, err
	}
	var err error
	if c.gives() {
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
				f = p.Link.ID
			}
			c.reads = append(c.reads, f)
		}
	}
	if c.field != nil {
		c.reads = append(c.reads, c.field.ID)
	}
	slices.Sort(c.reads)
	c.reads = slices.DeleteFunc(slices.Compact(c.reads), func(f crm.FieldID) bool { return f == crm.FieldUpdatedAt || f == crm.FieldUpdatedBy })
	if c.gives() {
		return c, c.checkGiven()
	}
	return c, nil
}

// gives reports whether the rule gives its field a value.
func (c *compiled) gives() bool { return c.Kind == crm.RuleDefault || c.Kind == crm.RuleComputed }

func (c *compiled) findField() error {
	name := c.Rule.Field
	if name == "" {
		if c.Kind == crm.RuleValidation {
			return nil
		}
		return &crm.Error{Code: crm.CodeRequired, Item: "field", Message: fmt.Sprintf("a rule of kind %s is about a field", c.Kind)}
	}
	names := []string{}
	for _, f := range c.entity.Fields {
		names = append(names, f.Name)
	}
	if c.field = c.entity.Field(name); c.field == nil || c.field.ID < crm.FirstField {
		return &crm.Error{Code: crm.CodeUnknownField, Item: "field", Message: fmt.Sprintf("%s has no field %q that people fill in%s", c.entity.Name, name, query.Suggest(name, names))}
	}
	return nil
}

// checkGiven judges whether the field can have what the expression gives.
func (c *compiled) checkGiven() error {
	f := c.field
	if got, want := c.expr.result, typeOf(f.Kind); !got.IsExactType(want) && got.TypeName() != "null_type" {
		return invalid("expression", "it gives a %s, and %s takes a %s", got, f.Name, want)
	}
	if f.ReadOnly || f.Name == c.entity.Parent || f.Name == "territory" {
		return invalid("field", "%s says where the record belongs or is set by the system: no rule gives it a value", f.Name)
	}
	for _, s := range c.expr.slots {
		if s.given && !s.constant.IsNull() && fit(f, s.constant).IsNull() {
			_, err := f.ParseText(s.constant.String())
			return invalid("expression", "%s cannot have %q: %v", f.Name, s.constant, err)
		}
	}
	if c.Kind == crm.RuleDefault {
		return nil
	}
	if f.Unique || f.Immut || f.Rule() == crm.Transition || f.Rule() == crm.Counter {
		return invalid("field", "%s is unique, fixed, a counter or moves by steps: it cannot be computed", f.Name)
	}
	if derive.Follows(c.entity, f) {
		return invalid("field", "%s follows from other records already, as a total from its lines", f.Name)
	}
	for _, s := range c.expr.slots {
		switch {
		case s.path != nil && s.path.Link != nil:
			return invalid("expression", "%s is of another record, and the field would not follow when that changes: a computed field reads its own record", s.path)
		case s.path != nil && !s.was && s.path.Field == f:
			return invalid("expression", "%s would follow from itself", f.Name)
		}
	}
	return nil
}

// checkSaved judges the rules that the Mutation writes, and those that need the metadata
// which it changes: no rule is ever in force that does not compile.
func checkSaved(d *decide.Draft) error {
	rules, saved, entities, redefined := slices.Clone(d.Schema().Rules), []crm.RecordID(nil), []string(nil), ""
	for was, now := range d.Changes() {
		switch now.Entity {
		case crm.EntityRule:
			rules = slices.DeleteFunc(rules, func(r *crm.Rule) bool { return r.ID == now.ID })
			if !now.Deleted {
				r := crm.RuleOf(now)
				rules, saved, entities = append(rules, r), append(saved, r.ID), append(entities, r.Entity)
			}
		case crm.EntityEntity, crm.EntityField:
			if was != nil && redefined == "" {
				redefined = now.Value(crm.MetaName).Str()
			}
		}
	}
	if len(saved) == 0 && redefined == "" {
		return nil
	}
	inForce := map[string][]*compiled{}
	for _, r := range rules {
		isSaved := slices.Contains(saved, r.ID)
		if !isSaved && (!r.Active || redefined == "" && !slices.Contains(entities, r.Entity)) {
			continue
		}
		c, err := compileRule(d.Next(), r)
		switch {
		case err == nil && r.Active:
			inForce[r.Entity] = append(inForce[r.Entity], c)
		case err == nil, !r.Active && !newText(d, r):
		case isSaved:
			return d.Refuse(refusal(r, err))
		default:
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: redefined, Message: fmt.Sprintf("the rule %q needs it as it is: change the rule or switch it off first", r.Name), Err: err})
		}
	}
	return checkTogether(d, inForce)
}

// newText reports whether the Mutation brings what the rule says: one that stopped to fit
// can be switched off as it is.
func newText(d *decide.Draft, r *crm.Rule) bool {
	i := slices.IndexFunc(d.Schema().Rules, func(o *crm.Rule) bool { return o.ID == r.ID })
	if i < 0 {
		return true
	}
	old := d.Schema().Rules[i]
	return old.Expression != r.Expression || old.Entity != r.Entity || old.Kind != r.Kind || old.Field != r.Field
}

// refusal says of which rule an error is.
func refusal(r *crm.Rule, err error) *crm.Error {
	return &crm.Error{Code: crm.CodeOf(err), Item: "rule " + r.Name, Message: err.Error()}
}

// checkTogether judges the rules in force of each entity beside one another.
func checkTogether(d *decide.Draft, inForce map[string][]*compiled) error {
	for _, e := range d.Next().Entities {
		rules, total := inForce[e.Name], 0
		for _, c := range rules {
			total += len(c.Expression)
		}
		if len(rules) > MaxRules || total > MaxTotal {
			return d.Refuse(&crm.Error{Code: crm.CodeTooLarge, Item: e.Name,
				Message: fmt.Sprintf("it would have %d rules of %d bytes in force; at most %d of %d bytes fit", len(rules), total, MaxRules, MaxTotal)})
		}
		computed := slices.DeleteFunc(rules, func(c *compiled) bool { return c.Kind != crm.RuleComputed })
		for i, c := range computed {
			if j := slices.IndexFunc(computed, func(o *compiled) bool { return o.field == c.field }); j != i {
				return d.Refuse(refusal(c.Rule, invalid("field", "%s is computed by the rule %q already", c.field.Name, computed[j].Name)))
			}
		}
		ordered, circular := inOrder(computed)
		if i := slices.IndexFunc(ordered, func(c *compiled) bool { return c.late && derive.Counts(c.entity, c.field) }); circular == nil && i >= 0 {
			circular = ordered[i]
		}
		if c := circular; c != nil {
			return d.Refuse(refusal(c.Rule, invalid("expression", "%s would follow from itself, by way of other computed fields or of totals", c.field.Name)))
		}
	}
	return nil
}
