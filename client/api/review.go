package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A ReviewItem is an entry in the review queue. For a conflict, Lost is the losing value. For a parked or
// rejected edit, Lost is the proposed value. If the whole edit was refused, Ops is set instead.
type ReviewItem struct {
	ID         string         `json:"id"`
	ETag       string         `json:"etag"`
	Kind       string         `json:"kind" enum:"conflict,parked,rejected,duplicate,alert,notice"`
	Status     string         `json:"status"` // open, resolved or dismissed
	CreatedAt  time.Time      `json:"created_at"`
	Message    string         `json:"message"`
	Code       crm.Code       `json:"code,omitempty"`
	Entity     string         `json:"entity,omitempty"`
	Record     string         `json:"record,omitempty"` // id of the affected record
	Title      string         `json:"title,omitempty"`  // the record's title, if this node holds the record
	Field      string         `json:"field,omitempty"`
	Label      string         `json:"label,omitempty"` // the field's display name
	Kept       *crm.Side      `json:"kept,omitempty"`
	Lost       *crm.Side      `json:"lost,omitempty"`
	Base       *crm.Side      `json:"base,omitempty"`
	Ops        []crm.OpJSON   `json:"ops,omitempty"`
	Intent     string         `json:"intent,omitempty"`
	Actor      string         `json:"actor,omitempty"` // author of the losing or parked edit
	Node       crm.NodeID     `json:"node,omitempty"`
	Seq        crm.Seq        `json:"seq,omitempty"`
	Account    string         `json:"account,omitempty"`
	DependsOn  string         `json:"depends_on,omitempty"` // id of the rejection that this one depends on
	Resolution string         `json:"resolution,omitempty"`
	Rule       *RuleViolation `json:"rule,omitempty"`                                                // the rule that the edit violates
	Actions    []string       `json:"actions,omitempty" enum:"use_other,keep_current,apply,dismiss"` // the actions that can resolve this item
}

// A RuleViolation names the rule that blocked an edit. If Version is greater than KnownVersion, the
// author's node did not have that version of the rule yet.
type RuleViolation struct {
	Name         string  `json:"name"`
	Version      crm.Rev `json:"version"`       // revision of the rule's last change
	KnownVersion crm.Rev `json:"known_version"` // version of the rules at the author's node
}

// A ReviewItemList is a page of the review queue.
type ReviewItemList struct {
	Items []ReviewItem `json:"items"`
	Next  string       `json:"next,omitempty"`
}

// A ResolveRequest says how to close a review item.
type ResolveRequest struct {
	Action string `json:"action" enum:"use_other,keep_current,apply,dismiss" doc:"use_other: restore the losing value; keep_current: keep the current value; apply: apply the rejected edit; dismiss: only close the item"`
	Fields Fields `json:"fields,omitempty" doc:"With apply: field values that override those of the rejected edit"`
}
