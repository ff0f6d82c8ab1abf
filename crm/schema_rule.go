package crm

import (
	"bytes"
	"slices"
)

// RuleKind is the type of a business rule.
type RuleKind string

// The kinds of rule.
const (
	RuleValidation RuleKind = "validation" // the expression must hold
	RuleRequired   RuleKind = "required"   // the field must not be empty while the expression holds
	RuleMove       RuleKind = "move"       // a transition of the field is allowed only if the expression holds
	RuleDefault    RuleKind = "default"    // the expression supplies the value if a new record omits the field
	RuleComputed   RuleKind = "computed"   // the field always has the expression's value
)

// A Rule is a business rule on the records of an entity, in addition to the constraints of its fields. It
// is stored as a record of [EntityRule]. Its version is the revision at which that record last changed.
type Rule struct {
	ID         RecordID
	Version    Rev
	Name       string
	Entity     string
	Kind       RuleKind
	Field      string // the field it applies to; "" for a validation of several fields
	Expression string // in the syntax of package crm/rule
	Message    string // shown when the rule is violated; "" for the default message
	Active     bool   // whether it is enforced
}

// RuleOf reads a rule's record.
func RuleOf(r *Record) *Rule {
	text := func(f FieldID) string { return r.Value(f).Str() }
	active := r.Value(RuleActive)
	return &Rule{ID: r.ID, Version: r.Stamp.Rev, Name: text(RuleName), Entity: text(RuleEntity), Kind: RuleKind(text(RuleKindField)), Field: text(RuleField),
		Expression: text(RuleExpression), Message: text(RuleMessage), Active: active.IsNull() || active.Bool()}
}

// rulesOf parses rule records and sorts them by id, which is creation order.
func rulesOf(records []*Record) []*Rule {
	out := make([]*Rule, 0, len(records))
	for _, r := range records {
		out = append(out, RuleOf(r))
	}
	slices.SortFunc(out, func(a, b *Rule) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return out
}
