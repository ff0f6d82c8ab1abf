package crm

import (
	"bytes"
	"slices"
)

// RuleKind says what a rule demands or gives.
type RuleKind string

// The kinds of rule.
const (
	RuleValidation RuleKind = "validation" // the expression must hold
	RuleRequired   RuleKind = "required"   // the field must not be empty while the expression holds
	RuleMove       RuleKind = "move"       // the field goes from one value to another only if the expression holds
	RuleDefault    RuleKind = "default"    // a creation that leaves the field out gets the expression's value
	RuleComputed   RuleKind = "computed"   // the field always has the expression's value
)

// A Rule is what the business demands of the records of an entity, beside what the
// entity's fields say. It is a record of [EntityRule], and its version is the Rev at
// which that was changed last.
type Rule struct {
	ID         RecordID
	Version    Rev
	Name       string
	Entity     string
	Kind       RuleKind
	Field      string // that it is about; "" for a validation of several
	Expression string // of package crm/rule
	Message    string // a sentence for who breaks it; "" for the usual one
	Active     bool   // whether it is in force
}

// RuleOf reads a rule's record.
func RuleOf(r *Record) *Rule {
	text := func(f FieldID) string { return r.Value(f).Str() }
	active := r.Value(RuleActive)
	return &Rule{ID: r.ID, Version: r.Stamp.Rev, Name: text(RuleName), Entity: text(RuleEntity), Kind: RuleKind(text(RuleKindField)), Field: text(RuleField),
		Expression: text(RuleExpression), Message: text(RuleMessage), Active: active.IsNull() || active.Bool()}
}

// rulesOf reads the records of rules, in the order of their ids, which is that in
// which they were made.
func rulesOf(records []*Record) []*Rule {
	out := make([]*Rule, 0, len(records))
	for _, r := range records {
		out = append(out, RuleOf(r))
	}
	slices.SortFunc(out, func(a, b *Rule) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return out
}
