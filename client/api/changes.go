package api

import "github.com/tradepost-crm/tradepost/crm"

// A ChangeEvent is the data of a "change" event.
type ChangeEvent struct {
	Entity  string  `json:"entity"`
	ID      string  `json:"id"`
	Rev     crm.Rev `json:"rev,omitempty"` // 0: taken here and not decided yet
	Deleted bool    `json:"deleted,omitempty"`
	Left    bool    `json:"left,omitempty"` // it left the territories this node holds, or what the user sees, with all that is a part of it
}

// A StreamEnd is the data of a "reload" or "ended" event, after which the stream closes.
type StreamEnd struct {
	Code   crm.Code `json:"code,omitempty"` // of "ended": why the caller lost access
	Reason string   `json:"reason"`
}
