package api

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
)

// A MutationRequest is an atomic edit of any number of records.
type MutationRequest struct {
	Intent string       `json:"intent,omitempty"` // a label, such as "order.create", that the audit log keeps as the reason; the server names the action
	Ops    []crm.OpJSON `json:"ops"`              // an op without an ETag applies to the node's current version; a create without Record gets a new id
	Guards []Guard      `json:"guards,omitempty"`
}

// A Guard is a precondition on committed state; see crm.Guard.
type Guard struct {
	Kind   string          `json:"kind" enum:"equals,exists,absent,at-least,at-most"` // equals, exists, absent, at-least or at-most
	Entity string          `json:"entity"`
	Record string          `json:"record"`
	Field  string          `json:"field,omitempty"`
	Value  json.RawMessage `json:"value,omitempty"`
}

// A MutationPreview shows the records as they would be after an edit, including derived changes such as an
// order's totals. Data that the author may not read is omitted.
type MutationPreview struct {
	Records []json.RawMessage `json:"records"`

	Shortfall *OrderShortfall `json:"shortfall,omitempty" doc:"The figures of the first order that would await approval, if the caller may see them"`
}
