package api

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
)

// A MutationText is an edit of any number of records that stands or falls whole.
type MutationText struct {
	Intent string       `json:"intent,omitempty"` // "order.create": for the audit trail
	Ops    []crm.OpText `json:"ops"`              // Seen absent: what the node shows now; Record absent in a create: a new one
	Guards []GuardText  `json:"guards,omitempty"`
}

// A GuardText is a condition on decided state; see crm.Guard.
type GuardText struct {
	Kind   string          `json:"kind" enum:"equals,exists,absent,at-least,at-most"` // equals, exists, absent, at-least or at-most
	Entity string          `json:"entity"`
	Record string          `json:"record"`
	Field  string          `json:"field,omitempty"`
	Value  json.RawMessage `json:"value,omitempty"`
}

// A Trial is what an edit would make of the records that it changes, and of those that follow from
// them, such as the totals of an order. What its author does not see is left out.
type Trial struct {
	Records []json.RawMessage `json:"records"`
}
