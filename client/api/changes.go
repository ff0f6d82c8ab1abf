package api

import "github.com/tradepost-crm/tradepost/crm"

// A ChangeEvent is the data of a "change" event.
type ChangeEvent struct {
	Entity   string  `json:"entity"`
	ID       string  `json:"id"`
	Rev      crm.Rev `json:"rev,omitempty"` // 0 if the change is saved locally and not committed yet
	Deleted  bool    `json:"deleted,omitempty"`
	MovedOut bool    `json:"moved_out,omitempty"` // the record and its child records left this node's territories or the user's access scope
}

// A StreamEnd is the data of a "reload" or "ended" event, after which the stream closes.
type StreamEnd struct {
	Code   crm.Code `json:"code,omitempty"` // for "ended": why the caller lost access
	Reason string   `json:"reason"`
}
