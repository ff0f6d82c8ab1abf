package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A ChannelRefusal counts the inputs from one source that a node has refused with the same code since it started.
type ChannelRefusal struct {
	Channel string    `json:"channel"` // such as email, phone or form
	Source  string    `json:"source"`  // the mailbox, phone line or form; empty if it is unknown
	Code    crm.Code  `json:"code"`
	Message string    `json:"message"` // of the latest
	Count   int64     `json:"count"`
	Last    time.Time `json:"last"`
}
