package api

import (
	"encoding/json"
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

	Site       string        `json:"site,omitempty" doc:"Where the losing or held edit was made; headoffice for a master"`
	Money      bool          `json:"money,omitempty" doc:"The item matches the money filter"`
	Current    *ReviewValue  `json:"current,omitempty" doc:"What the field holds now"`
	Edited     bool          `json:"edited,omitempty" doc:"The field was edited again after the conflict"`
	Others     []ReviewValue `json:"others,omitempty" doc:"The latest other value of each author, at most 5"`
	OtherCount int           `json:"other_count,omitempty" doc:"Number of all other values"`

	MissingName string `json:"missing_name,omitempty" doc:"Name of the missing record that the edit links to, if it is known"`
	AlsoBlocked int    `json:"also_blocked,omitempty" doc:"Number of other edits that are applied too if that record is replaced"`
}

// HeadOffice stands for the site of any master in the review queue.
const HeadOffice = string(crm.HomeHeadOffice)

// A ReviewValue is a value that was entered in a disputed field.
type ReviewValue struct {
	ID    string          `json:"id"`
	Value json.RawMessage `json:"value"`
	Actor string          `json:"actor,omitempty"`
	Site  string          `json:"site,omitempty" doc:"headoffice for a master"`
	At    time.Time       `json:"at,omitzero"`
}

// A ReviewValueList is a page of the values of a review item.
type ReviewValueList struct {
	Items []ReviewValue `json:"items"`
	Next  string        `json:"next,omitempty"`
}

// A ReviewSummary counts open review items. Each map has the number of items for each value of a filter.
type ReviewSummary struct {
	Total    int            `json:"total"`
	Money    int            `json:"money"`
	Kinds    map[string]int `json:"kinds"`
	Entities map[string]int `json:"entities"`
	Fields   map[string]int `json:"fields"`
	Sites    map[string]int `json:"sites"`
	Users    map[string]int `json:"users"`

	Orders int `json:"orders,omitempty" doc:"At a master, the orders that await approval, up to one page. They are not in total, and no filter applies."`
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
	Total int          `json:"total" doc:"Number of matching items on all pages"`
	Next  string       `json:"next,omitempty"`
}

// A ResolveRequest says how to close a review item.
type ResolveRequest struct {
	Action string `json:"action" doc:"One of the item's actions. use_other: restore the losing value; keep_current: keep the current value; apply: apply the rejected edit; dismiss: only close the item; any other: apply the remedy with that action"`
	Record string `json:"record,omitempty" doc:"With a remedy: ID of its record. Required if several remedies have the action"`
	Fields Fields `json:"fields,omitempty" doc:"With apply: field values that override those of the rejected edit"`

	Rows map[string]Fields `json:"rows,omitempty" doc:"With apply: like fields, by record ID, for an edit of several records such as an import"`

	Value   string `json:"value,omitempty" doc:"With use_other: ID of the value to restore; by default, the last one that lost"`
	Current string `json:"current,omitempty" doc:"With use_other or keep_current: ID of the current value. The request fails if that has changed"`
}
