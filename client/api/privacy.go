package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// A Person is a contact or lead that matches a search for a data subject.
type Person struct {
	ID        string    `json:"id"`
	Entity    string    `json:"entity"`
	Title     string    `json:"title"`
	Email     string    `json:"email,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	Deleted   bool      `json:"deleted,omitempty"` // it is in the recycle bin
	Erased    bool      `json:"erased,omitempty"`  // erased except for the name, which business documents require
}

// A PersonList is the result of a search for a person.
type PersonList struct {
	Items []Person `json:"items"`
}

// An ErasureRequest asks to erase a person's data.
type ErasureRequest struct {
	Records []string `json:"records,omitzero" required:"true"` // contacts and leads, each as "entity:id"
	Reason  string   `json:"reason,omitempty"`
	Preview bool     `json:"preview,omitempty"` // report what would be done, and change nothing
	Force   bool     `json:"force,omitempty"`   // erase even if the person has open cases, open orders or unpaid invoices
	Select  []string `json:"select,omitempty"`  // IDs of the uncertain matches in the preview that do refer to the person
	// Records of the preview, each as "entity:id". One that would be erased only has its mentions removed. One that would only
	// have its mentions removed is not changed.
	Exclude []string `json:"exclude,omitempty"`
}

// An ErasureOutcome says what an erasure does to one record.
type ErasureOutcome struct {
	ID      string         `json:"id"`
	Entity  string         `json:"entity"`
	Title   string         `json:"title"`
	Account string         `json:"account,omitempty"` // name of the account that the record belongs to
	Part    string         `json:"part"`
	Outcome string         `json:"outcome" enum:"erased,named,cleaned,kept,unchanged"`
	Reason  string         `json:"reason,omitempty"`
	Until   string         `json:"until,omitempty"` // the date until which the record is retained
	Matches []ErasureMatch `json:"matches,omitempty"`
}

// An ErasureMatch is a place in a record that refers to the person, or may. Its texts are empty if the caller may not read
// the field.
type ErasureMatch struct {
	ID      string `json:"id,omitempty"`      // selects an uncertain match; equal matches in a record have the same ID
	Field   string `json:"field,omitempty"`   // empty if the match concerns the whole record, which selecting it erases
	Earlier bool   `json:"earlier,omitempty"` // it is in the field's history
	Before  string `json:"before,omitempty"`
	Text    string `json:"text,omitempty"`
	After   string `json:"after,omitempty"`
	Removed bool   `json:"removed"` // the erasure removes it
	// Why the match is not removed by default; empty if it is.
	Code disclosure.Reason `json:"code,omitempty" enum:"shared,partial,ambiguous,unbounded,linked,file,unsearchable,excluded,others_field,setting,retained"`
}

// An ErasureResult says what an erasure did or, in a preview, would do.
type ErasureResult struct {
	Records         []ErasureOutcome `json:"records"`
	Blockers        []ErasureOutcome `json:"blockers"`         // open cases, open orders and unpaid invoices, which block the erasure unless it is forced
	PossibleMatches []Person         `json:"possible_matches"` // records that may be the same person and are not erased
	Due             string           `json:"due,omitempty"`
	Erasures        []string         `json:"erasures"` // the ID for requesting the receipt; empty in a preview
}

// An ErasureReceipt is the receipt for an erasure, with a copy signed by the node.
type ErasureReceipt struct {
	disclosure.Receipt
	Signed string `json:"signed"`
}

// A RetentionRulePreview says what one retention rule would do now.
type RetentionRulePreview struct {
	Rule     string   `json:"rule"`
	Entity   string   `json:"entity"`
	Action   string   `json:"action"`
	Active   bool     `json:"active"`
	Count    int      `json:"count"`
	Retained int      `json:"held"` // records retained by another rule
	Examples []Person `json:"examples"`
	Stopped  string   `json:"stopped,omitempty"` // why the rule does not run although it is active
}

// A RetentionPreview says what the retention rules would do now, whether they are active or not.
type RetentionPreview struct {
	Items        []RetentionRulePreview `json:"items"`
	InvalidRules []string               `json:"broken"` // rules that name an entity or field that does not exist
}
