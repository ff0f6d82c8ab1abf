package api

import "time"

// An Invitation lets somebody in once. It was sent to an e-mail address, or else Path is the page of any
// node where it is used: a secret.
type Invitation struct {
	Path   string    `json:"path,omitempty"`
	SentTo string    `json:"sent_to,omitempty"`
	Until  time.Time `json:"until"`
}

// An InviteRequest invites a user to set a password.
type InviteRequest struct {
	Afresh bool `json:"afresh,omitempty" doc:"Also remove the user's credentials"`
	Mail   bool `json:"mail,omitempty" doc:"Send the link by e-mail instead of returning it"`
}
