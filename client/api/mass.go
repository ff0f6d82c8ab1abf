package api

import "github.com/tradepost-crm/tradepost/crm"

// A Refused is a record that was left as it was.
type Refused struct {
	ID      string   `json:"id"`
	Title   string   `json:"title"`
	Code    crm.Code `json:"code"`
	Message string   `json:"message"`
}
