package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Attention is an edit that a person must see: a conflict, of which Lost is
// the value that lost, or a parked or rejected edit, of which Lost is the value
// that waits. Ops are there instead where the edit was refused whole.
type Attention struct {
	ID         string       `json:"id"`
	Token      string       `json:"token"`
	Kind       string       `json:"kind" enum:"conflict,parked,rejected,duplicate,alert,notice"`
	Status     string       `json:"status"` // open, resolved or dismissed
	CreatedAt  time.Time    `json:"created_at"`
	Message    string       `json:"message"`
	Code       crm.Code     `json:"code,omitempty"`
	Entity     string       `json:"entity,omitempty"`
	Record     string       `json:"record,omitempty"` // id of the record it is about
	Title      string       `json:"title,omitempty"`  // what people call that record, if it is held here
	Field      string       `json:"field,omitempty"`
	Label      string       `json:"label,omitempty"` // what people call the field
	Kept       *crm.Side    `json:"kept,omitempty"`
	Lost       *crm.Side    `json:"lost,omitempty"`
	Base       *crm.Side    `json:"base,omitempty"`
	Ops        []crm.OpText `json:"ops,omitempty"`
	Intent     string       `json:"intent,omitempty"`
	Actor      string       `json:"actor,omitempty"` // whose edit lost or waits
	Node       crm.NodeID   `json:"node,omitempty"`
	Seq        crm.Seq      `json:"seq,omitempty"`
	Account    string       `json:"account,omitempty"`
	Under      string       `json:"under,omitempty"` // the rejection this one depends on
	Resolution string       `json:"resolution,omitempty"`
	Rule       *BrokenRule  `json:"rule,omitempty"`                                 // that the edit breaks
	Takes      []string     `json:"takes,omitempty" enum:"lost,kept,apply,dismiss"` // what resolve may take
}

// A BrokenRule names the rule that kept an edit from standing. A rule whose version is
// above Known was not known where the edit was made.
type BrokenRule struct {
	Name    string  `json:"name"`
	Version crm.Rev `json:"version"`       // when it was changed last
	Known   crm.Rev `json:"known_version"` // of the rules that the author's node had
}

// Attentions is a page of the attention list.
type Attentions struct {
	Items []Attention `json:"items"`
	Next  string      `json:"next,omitempty"`
}

// A Resolution says how to close an item of the review queue.
type Resolution struct {
	Take   string `json:"take" enum:"lost,kept,apply,dismiss" doc:"lost: set the value that lost; kept: keep the current value; apply: apply the rejected edit; dismiss: only close the item"`
	Fields Fields `json:"fields,omitempty" doc:"With apply: other values for fields of the record"`
}
