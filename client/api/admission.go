package api

import "time"

// An Invitation lets somebody in once. It was sent to an e-mail address, or else Path is the page of any
// node where it is used: a secret.
type Invitation struct {
	Path   string    `json:"path,omitempty"`
	SentTo string    `json:"sent_to,omitempty"`
	Until  time.Time `json:"until"`
}
