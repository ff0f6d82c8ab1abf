package api

// A TestRuleRequest is a rule to test against existing records. It has the fields of the "rule" entity.
type TestRuleRequest struct {
	Name       string `json:"name,omitempty"`
	Entity     string `json:"entity"`
	Kind       string `json:"kind,omitempty"` // a crm.RuleKind; validation by default
	Field      string `json:"field,omitempty"`
	Expression string `json:"expression"`
	Message    string `json:"message,omitempty"`

	Record string `json:"record,omitempty"` // test only the record with this id
	Last   int    `json:"last,omitempty"`   // test this many of the newest records, at most 1000; 0 tests all
}

// A TestRuleResult says how a rule would affect the records at this node.
type TestRuleResult struct {
	Basis
	Checked    int           `json:"checked"`    // number of records checked
	Violations int           `json:"violations"` // records that violate the rule or would get a different value
	Examples   []RuleExample `json:"examples"`   // the first of those records
}

// A RuleExample is a record that violates a rule.
type RuleExample struct {
	ID      string `json:"id"`
	Title   string `json:"title"`
	Message string `json:"message"`
}

// An ApplyRuleResult reports the progress of recomputing a field.
type ApplyRuleResult struct {
	Checked int    `json:"checked"`        // number of records checked
	Changed int    `json:"changed"`        // records whose value changed
	Kept    int    `json:"kept"`           // records left unchanged because the new value would violate a rule
	Next    string `json:"next,omitempty"` // cursor for the next call; "" when done
}

// An ApplyRuleRequest asks to recompute a field for the next page of records.
type ApplyRuleRequest struct {
	Name   string `json:"name" doc:"Name of an active rule that computes a field"`
	Cursor string `json:"cursor,omitempty" doc:"The value of next in the previous response"`
}
