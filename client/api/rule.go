package api

// A RuleText is a rule as it is tried: with the fields of the entity "rule".
type RuleText struct {
	Name       string `json:"name,omitempty"`
	Entity     string `json:"entity"`
	Kind       string `json:"kind,omitempty"` // a crm.RuleKind; validation by default
	Field      string `json:"field,omitempty"`
	Expression string `json:"expression"`
	Message    string `json:"message,omitempty"`

	Record string `json:"record,omitempty"` // id of the only record to try it on
	Last   int    `json:"last,omitempty"`   // how many of the newest records to try it on, at most 1000; 0: all
}

// A RuleTrial says what a rule would mean for the records that this node has.
type RuleTrial struct {
	Checked  int           `json:"checked"`  // records looked at
	Broken   int           `json:"broken"`   // that break the rule, or would get another value
	Examples []RuleExample `json:"examples"` // of those, the first ones
}

// A RuleExample is a record that breaks a rule.
type RuleExample struct {
	ID      string `json:"id"`
	Title   string `json:"title"`
	Message string `json:"message"`
}

// A RuleApplied says how far a computed field has come.
type RuleApplied struct {
	Checked int    `json:"checked"`        // records looked at
	Changed int    `json:"changed"`        // that had another value
	Kept    int    `json:"kept"`           // that keep theirs, because with the new one they would break a rule
	Next    string `json:"next,omitempty"` // cursor to go on with; "" at the end
}

// An ApplyRuleRequest asks to recompute a field for the next page of records.
type ApplyRuleRequest struct {
	Name   string `json:"name" doc:"Of an active rule that computes a field"`
	Cursor string `json:"cursor,omitempty" doc:"next of the previous response"`
}
