package rule

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/invariant"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Business extends [derive.Business] with the rules in the schema and with duplicate detection. Every node runs it.
type Business struct {
	derive.Business
	dedupe.Matcher

	SigningKey []byte // for revocations; the same at every master, and nil at a replica
}

var _ decide.MatchingBusiness = Business{}

// Derive applies default rules to new records and evaluates computed fields. Fields that depend on the
// results of package derive are computed after it runs, and all others before.
func (b Business) Derive(d *decide.Draft) error {
	rules := ruleSetOf(d.Schema())
	firstPassCount, err := rules.assign(d, true, 0)
	if err == nil {
		err = b.Business.Derive(d)
	}
	if err == nil {
		_, err = rules.assign(d, false, firstPassCount)
	}
	return err
}

// Derives reports whether the field is set by a computed rule or by package derive.
func (b Business) Derives(d *decide.Draft, r *crm.Record, f *crm.Field) (bool, error) {
	if rules := ruleSetOf(d.Schema())[r.Entity]; rules != nil {
		for _, c := range rules.computed {
			if c.field.ID == f.ID {
				return true, nil
			}
		}
	}
	return b.Business.Derives(d, r, f)
}

// assign evaluates the default and computed rules and returns the number of records in d.Changes. It runs
// twice, before and after package derive. firstPassCount is the result of the first pass. New records
// beyond that count were created by package derive, so the second pass evaluates all of their computed
// rules.
func (s ruleSet) assign(d *decide.Draft, firstPass bool, firstPassCount int) (n int, err error) {
	if len(s) == 0 {
		return 0, nil
	}
	for was, now := range d.Changes() {
		n++
		rules := s[now.Entity]
		if rules == nil || now.Deleted {
			continue
		}
		linked := memoize(d.Record)
		if firstPass && was == nil {
			for _, c := range rules.defaults {
				if now.Cell(c.field.ID) != nil && (c.field.Default == "" || d.SetByOp(now, c.field)) {
					continue
				}
				if err := c.assignDefault(d, now, linked); err != nil {
					return n, err
				}
			}
		}
		if err := derive.AssignStage(d, was, now); err != nil { // after the defaults, and before rules read the stage
			return n, err
		}
		createdByDerive := !firstPass && was == nil && n > firstPassCount
		for _, c := range rules.computed {
			if c.afterTotals == firstPass && !createdByDerive {
				continue
			}
			if err := c.assign(d, was, now, linked); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// assignDefault applies a default rule to a new record, unless the rule was added after the record's node went offline
// and the field may stay empty.
func (c *compiledRule) assignDefault(d *decide.Draft, r *crm.Record, linked recordLookup) error {
	if !c.field.Required && !d.SchemaIncluded(c.Version) {
		stored, err := d.Record(crm.EntityRule, c.ID)
		if err != nil {
			return err
		}
		if stored != nil {
			if created := stored.Cell(crm.FieldCreatedAt); created != nil && !d.SchemaIncluded(created.Stamp.Rev) {
				return nil
			}
		}
	}
	return c.assign(d, nil, r, linked)
}

// assign evaluates the rule and sets its field in the edited record. It clears the field if the value is
// invalid for it. It leaves the content of an issued document alone.
func (c *compiledRule) assign(d *decide.Draft, was, now *crm.Record, linked recordLookup) error {
	if locked, err := invariant.Locked(d.Before().Record, d.Schema(), was, c.field); locked || err != nil {
		return err
	}
	now, err := d.Record(now.Entity, now.ID)
	if err != nil {
		return err
	}
	v, err := c.expr.Value(recordsOf(d, was, now, linked))
	if errors.Is(err, ErrCostLimit) {
		return c.costError(d, now)
	}
	if errors.Is(err, errNoRate) {
		return c.rateError(d, now, err)
	}
	if err == nil {
		v, err = derive.WithCurrency(d, was, now, c.field, coerce(c.field, v))
	}
	if err == nil {
		d.Set(now, c.field.ID, v)
	}
	return err
}

// recordsOf returns the input of a rule. Amounts are compared at the rates of the day of the edit.
func recordsOf(d *decide.Draft, was, now *crm.Record, linked recordLookup) Records {
	offset := d.Mutation().UTCOffset
	rates := func(*time.Location) (*money.Converter, error) {
		return money.Load(d.Before(), offset.Date(d.Now().Time()))
	}
	return Records{Now: now, Was: was, UTCOffset: offset, Linked: linked, Filter: query.Options{Rates: rates}}
}

// rateError returns the error for a record on which the rule needs a missing exchange rate.
func (c *compiledRule) rateError(d *decide.Draft, r *crm.Record, cause error) error {
	message := fmt.Sprintf("the rule %q cannot compare the amounts: %s", c.Name, cause)
	return d.Park(d.Violation(c.Rule, r, &crm.Error{Code: crm.CodeRule, Item: c.errorItem(), Message: message}))
}

// parkIfRevalued parks the violation of a rule if the author's node may have valued its amounts differently: because the
// rule used exchange rates, or the company's currency has changed.
func (c *compiledRule) parkIfRevalued(d *decide.Draft, violation error, usedRates bool) error {
	if c.expr.currency == "" || !slices.ContainsFunc(c.expr.slots, func(s slot) bool { return s.path != nil && s.path.IsAmount() }) {
		return violation
	}
	e := d.Schema().Entity(money.RateEntity)
	setting, err := d.Record(crm.EntityField, crm.MetadataID(e.ID, e.Field(money.BaseField).ID))
	if err == nil && (usedRates || setting != nil && !d.Saw(setting.Stamp)) {
		return d.Park(violation)
	}
	return cmp.Or(err, violation)
}

// costError returns the error for a record on which the rule exceeds its cost limit.
func (c *compiledRule) costError(d *decide.Draft, r *crm.Record) error {
	message := fmt.Sprintf("the rule %q cannot be evaluated: %s. An administrator can simplify or deactivate it",
		c.Name, ErrCostLimit.Message)
	return d.Violation(c.Rule, r, &crm.Error{Code: crm.CodeRule, Item: c.errorItem(), Message: message})
}

// A recordLookup returns the target of a link, or nil if there is none.
type recordLookup = func(crm.EntityID, crm.RecordID) (*crm.Record, error)

// memoize caches the results of find, because the rules of an entity follow the same few links.
func memoize(find recordLookup) recordLookup {
	var cache []*crm.Record
	return func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		if i := slices.IndexFunc(cache, func(r *crm.Record) bool { return r.Entity == e && r.ID == id }); i >= 0 {
			return cache[i], nil
		}
		r, err := find(e, id)
		if r != nil {
			cache = append(cache, r)
		}
		return r, err
	}
}

// coerce converts v to a valid value for the field, or returns Null.
func coerce(f *crm.Field, v crm.Value) crm.Value {
	switch f.Kind {
	case crm.Text, crm.Choice, crm.Email, crm.Phone, crm.URL:
		v, _ = f.ParseText(v.Str())
		return v
	case crm.Integer:
		n, ok := toInt(v)
		if !ok {
			return crm.Value{}
		}
		return crm.IntegerValue(n)
	case crm.Decimal:
		if v.Kind() == crm.Integer {
			v = withoutCurrency(v)
		}
	}
	if f.Check(v) != nil {
		return crm.Value{}
	}
	return v
}

// Validate rejects a mutation that its author has no permission for or that violates a rule. A rule is
// checked only if the mutation created the record or changed a field that the rule reads, so records that
// predate the rule remain editable.
func (b Business) Validate(d *decide.Draft) error {
	if err := access.Authorize(d); err != nil {
		return err
	}
	if err := b.Business.Validate(d); err != nil {
		return err
	}
	if err := checkSavedRules(d); err != nil {
		return err
	}
	rules := ruleSetOf(d.Schema())
	isErasure := d.AtMaster() && d.Mutation().Actor == "cluster" && d.Mutation().Intent == crm.IntentErase
	if len(rules) == 0 || isErasure {
		return nil
	}
	for was, now := range d.Changes() {
		applicable := rules[now.Entity]
		if applicable == nil || now.Deleted || derive.ChangedByReply(d, was, now) { // a customer cannot satisfy the rule
			continue
		}
		linked := memoize(d.Record)
		for _, c := range applicable.constraints {
			if err := c.check(d, was, now, linked); err != nil {
				return err
			}
		}
	}
	return nil
}

// ReachesBeyondSite is [access.ReachesBeyondSite].
func (Business) ReachesBeyondSite(s *crm.Schema, role string) bool {
	return access.ReachesBeyondSite(s, role)
}

// IsRestricted reports whether the author lacks full access.
func (Business) IsRestricted(d *decide.Draft) (bool, error) {
	s, err := access.At(d.Before(), d.Mutation().Actor, d.Mutation().Node, d.Now().Time())
	return s != nil, err
}

// RevocationKey returns b.SigningKey.
func (b Business) RevocationKey() []byte { return b.SigningKey }

// MayDisclose reports whether the author can read the record.
func (b Business) MayDisclose(d *decide.Draft, r *crm.Record) (bool, error) {
	return access.MayDisclose(d, r)
}

// check returns an error if the record violates the rule. If the condition reads a record that a replica
// does not have, the replica leaves the check to the masters.
func (c *compiledRule) check(d *decide.Draft, was, now *crm.Record, linked recordLookup) error {
	if !c.affectedBy(was, now) || c.Kind == crm.RuleRequired && !now.Value(c.field.ID).IsNull() || c.Kind == crm.RuleMove && !c.isTransition(was, now) {
		return nil
	}
	linkMissing := false
	records := recordsOf(d, was, now, func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		r, err := linked(e, id)
		linkMissing = linkMissing || r == nil
		return r, err
	})
	rates, usedRates := records.Filter.Rates, false
	records.Filter.Rates = func(zone *time.Location) (*money.Converter, error) {
		usedRates = true
		return rates(zone)
	}
	holds, err := c.expr.Holds(records)
	switch {
	case errors.Is(err, errNoRate):
		return c.rateError(d, now, err)
	case errors.Is(err, ErrCostLimit):
		return c.costError(d, now)
	case err != nil, holds != (c.Kind == crm.RuleRequired), linkMissing && d.Optimistic():
		return err
	}
	violation := d.Violation(c.Rule, now, &crm.Error{Code: crm.CodeRule, Item: c.errorItem(), Message: c.violationMessage(was, now)})
	return c.parkIfRevalued(d, violation, usedRates)
}

// isTransition reports whether the rule's field changed from a non-empty value.
func (c *compiledRule) isTransition(was, now *crm.Record) bool {
	return was != nil && !was.Value(c.field.ID).IsNull() && !was.Value(c.field.ID).Equal(now.Value(c.field.ID))
}

// errorItem returns the name of the rule's field, or of its entity if it has no field.
func (c *compiledRule) errorItem() string {
	if c.field == nil {
		return c.entity.Name
	}
	return c.field.Name
}

// violationMessage returns the message shown to a user who violates the rule.
func (c *compiledRule) violationMessage(was, now *crm.Record) string {
	switch {
	case c.Message != "":
		return c.Message
	case c.Kind == crm.RuleRequired:
		return c.field.Label + " is required"
	case c.Kind == crm.RuleMove:
		f := c.field
		return fmt.Sprintf("%s cannot be changed from %q to %q", f.Label, f.Display(was.Value(f.ID)), f.Display(now.Value(f.ID)))
	case c.Name == "":
		return "the condition is not met"
	}
	return fmt.Sprintf("the rule %q does not allow this change", c.Name)
}
