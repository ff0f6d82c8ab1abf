package rule

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// Business is what the rules of the schema add to what the totals of sales documents
// follow from.
type Business struct{ derive.Business }

var _ decide.Business = Business{}

// Derive gives new records their defaults and works out computed fields: before what
// package derive derives those that this may follow from, and then those that follow from it.
func (b Business) Derive(d *decide.Draft) error {
	rules := setOf(d.Schema())
	known, err := rules.give(d, true, 0)
	if err == nil {
		err = b.Business.Derive(d)
	}
	if err == nil {
		_, err = rules.give(d, false, known)
	}
	return err
}

// Derives reports whether the field is computed, or one that follows from a document.
func (b Business) Derives(d *decide.Draft, r *crm.Record, f *crm.Field) (bool, error) {
	if rules := setOf(d.Schema())[r.Entity]; rules != nil {
		for _, c := range rules.computed {
			if c.field.ID == f.ID {
				return true, nil
			}
		}
	}
	return b.Business.Derives(d, r, f)
}

// give sets the fields that rules give a value, and returns how many records there were.
// A new record that was not among the known ones gets all that is computed at once.
func (s set) give(d *decide.Draft, first bool, known int) (n int, err error) {
	if len(s) == 0 {
		return 0, nil
	}
	for was, now := range d.Changes() {
		n++
		rules := s[now.Entity]
		if rules == nil || now.Deleted {
			continue
		}
		linked := remember(d.Record)
		if first && was == nil {
			for _, c := range rules.defaults {
				if now.Cell(c.field.ID) != nil && (c.field.Default == "" || d.Entered(now, c.field)) {
					continue
				}
				if err := c.give(d, was, now, linked); err != nil {
					return n, err
				}
			}
		}
		made := !first && was == nil && n > known
		for _, c := range rules.computed {
			if c.late == first && !made {
				continue
			}
			if err := c.give(d, was, now, linked); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// give sets the rule's field of now, as far as the value fits it.
func (c *compiled) give(d *decide.Draft, was, now *crm.Record, linked finder) error {
	now, err := d.Record(now.Entity, now.ID)
	if err != nil {
		return err
	}
	v, err := c.expr.Value(Records{Now: now, Was: was, Linked: linked})
	if errors.Is(err, ErrCost) {
		return c.tooLong(d, now)
	}
	if err == nil {
		d.Set(now, c.field.ID, fit(c.field, v))
	}
	return err
}

// tooLong returns the error of a record that the rule takes too long on.
func (c *compiled) tooLong(d *decide.Draft, r *crm.Record) error {
	return d.Break(c.Rule, r, &crm.Error{Code: crm.CodeRule, Item: c.item(), Message: fmt.Sprintf("the rule %q cannot be judged: %s. An administrator can simplify it or switch it off", c.Name, ErrCost.Message)})
}

// A finder returns the record that a link leads to, nil if there is none.
type finder = func(crm.EntityID, crm.RecordID) (*crm.Record, error)

// remember returns find, which is then asked for each record once: the rules of an entity
// follow the same few links.
func remember(find finder) finder {
	var seen []*crm.Record
	return func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		if i := slices.IndexFunc(seen, func(r *crm.Record) bool { return r.Entity == e && r.ID == id }); i >= 0 {
			return seen[i], nil
		}
		r, err := find(e, id)
		if r != nil {
			seen = append(seen, r)
		}
		return r, err
	}
}

// fit returns v as a value of the field, Null if it is none.
func fit(f *crm.Field, v crm.Value) crm.Value {
	switch f.Kind {
	case crm.Text, crm.Choice, crm.Email, crm.Phone, crm.URL:
		v, _ = f.ParseText(v.Str())
		return v
	case crm.Integer:
		n, ok := whole(v)
		if !ok {
			return crm.Value{}
		}
		return crm.IntegerValue(n)
	case crm.Decimal:
		if v.Kind() == crm.Integer {
			v = plain(v)
		}
	}
	if f.Check(v) != nil {
		return crm.Value{}
	}
	return v
}

// Judge refuses what its author has no right to, and what breaks a rule. Only a record that the edit made, or of which it
// changed what the rule reads, is judged: what was there before the rule stays editable.
func (b Business) Judge(d *decide.Draft) error {
	if err := access.Judge(d); err != nil {
		return err
	}
	if err := b.Business.Judge(d); err != nil {
		return err
	}
	if err := checkSaved(d); err != nil {
		return err
	}
	rules := setOf(d.Schema())
	if len(rules) == 0 {
		return nil
	}
	for was, now := range d.Changes() {
		of := rules[now.Entity]
		if of == nil || now.Deleted {
			continue
		}
		linked := remember(d.Record)
		for _, c := range of.demands {
			if err := c.judge(d, was, now, linked); err != nil {
				return err
			}
		}
	}
	return nil
}

// Tells reports whether the author sees the record.
func (b Business) Tells(d *decide.Draft, r *crm.Record) (bool, error) { return access.Tells(d, r) }

// judge returns the error of a record that breaks the rule. A branch leaves a condition on
// a record that it does not hold to the masters.
func (c *compiled) judge(d *decide.Draft, was, now *crm.Record, linked finder) error {
	if !c.touched(was, now) || c.Kind == crm.RuleRequired && !now.Value(c.field.ID).IsNull() || c.Kind == crm.RuleMove && !c.moves(was, now) {
		return nil
	}
	astray := false
	holds, err := c.expr.Holds(Records{Now: now, Was: was, Linked: func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		r, err := linked(e, id)
		astray = astray || r == nil
		return r, err
	}})
	switch {
	case errors.Is(err, ErrCost):
		return c.tooLong(d, now)
	case err != nil, holds != (c.Kind == crm.RuleRequired), astray && d.Hoped():
		return err
	}
	return d.Break(c.Rule, now, &crm.Error{Code: crm.CodeRule, Item: c.item(), Message: c.sentence(was, now)})
}

// moves reports whether the rule's field went from one value to another.
func (c *compiled) moves(was, now *crm.Record) bool {
	return was != nil && !was.Value(c.field.ID).IsNull() && !was.Value(c.field.ID).Equal(now.Value(c.field.ID))
}

// item names what the rule is about.
func (c *compiled) item() string {
	if c.field == nil {
		return c.entity.Name
	}
	return c.field.Name
}

// sentence says to a clerk what is wrong.
func (c *compiled) sentence(was, now *crm.Record) string {
	switch {
	case c.Message != "":
		return c.Message
	case c.Kind == crm.RuleRequired:
		return c.field.Label + " must not be empty here"
	case c.Kind == crm.RuleMove:
		return fmt.Sprintf("%s cannot go from %q to %q now", c.field.Label, was.Value(c.field.ID), now.Value(c.field.ID))
	case c.Name == "":
		return "the condition does not hold"
	}
	return fmt.Sprintf("the rule %q does not allow it", c.Name)
}
