package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A ReviewItem is an entry in the review queue. For a conflict, Lost is the losing value. For a parked or
// rejected edit, Lost is the proposed value. If the whole edit was refused, Ops is set instead. A
// collision lists the other records involved in Related, and the edits that resolve it in Remedies.
type ReviewItem struct {
	ID         string          `json:"id"`
	ETag       string          `json:"etag"`
	Kind       string          `json:"kind" enum:"conflict,collision,parked,rejected,duplicate,alert,notice"`
	Status     string          `json:"status"` // open, resolved or dismissed
	CreatedAt  time.Time       `json:"created_at"`
	Message    string          `json:"message"`
	Code       crm.Code        `json:"code,omitempty"`
	Entity     string          `json:"entity,omitempty"`
	Record     string          `json:"record,omitempty"` // id of the affected record
	Title      string          `json:"title,omitempty"`  // the record's title, if this node holds the record
	Field      string          `json:"field,omitempty"`
	Label      string          `json:"label,omitempty"` // the field's display name
	Kept       *crm.Side       `json:"kept,omitempty"`
	Lost       *crm.Side       `json:"lost,omitempty"`
	Base       *crm.Side       `json:"base,omitempty"`
	Ops        []crm.OpJSON    `json:"ops,omitempty"`
	Intent     string          `json:"intent,omitempty"`
	Actor      string          `json:"actor,omitempty"` // author of the losing or parked edit
	Node       crm.NodeID      `json:"node,omitempty"`
	Seq        crm.Seq         `json:"seq,omitempty"`
	Account    string          `json:"account,omitempty"`
	DependsOn  string          `json:"depends_on,omitempty"` // id of the rejection that this one depends on
	Dependents int             `json:"dependents,omitempty"` // number of later items that the apply action also applies
	Work       *OfflineWork    `json:"work,omitempty"`
	Resolution string          `json:"resolution,omitempty"`
	Rule       *RuleViolation  `json:"rule,omitempty"`      // the rule that the edit violates
	Invariant  string          `json:"invariant,omitempty"` // name of the invariant that a collision breaks
	Related    []RelatedRecord `json:"related,omitempty"`   // only those that the caller can read
	Remedies   []Remedy        `json:"remedies,omitempty"`  // only those that the caller may apply
	Actions    []string        `json:"actions,omitempty"`   // the actions with which the caller may resolve this item, including those of its remedies
}

// A RelatedRecord is a record that is involved in a collision.
type RelatedRecord struct {
	Entity  string `json:"entity"`
	Record  string `json:"record"`
	Title   string `json:"title,omitempty"`
	Deleted bool   `json:"deleted,omitempty"`
}

// A Remedy is an edit that resolves a collision. To apply it, send its Action and Record in a
// [ResolveRequest].
type Remedy struct {
	Action string `json:"action" doc:"What the remedy does to the record, such as void, recall, confirm, increase, revert, restore, unlink or delete"`
	RelatedRecord
	Ops []crm.OpJSON `json:"ops"`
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
	Action string `json:"action" doc:"One of the item's actions. use_other: restore the losing value; keep_current: keep the current value; apply: apply the rejected edit; dismiss: only close the item; any other: apply the remedy with that action"`
	Record string `json:"record,omitempty" doc:"With a remedy: ID of its record. Required if several remedies have the action"`
	Fields Fields `json:"fields,omitempty" doc:"With apply: field values that override those of the rejected edit"`
}
