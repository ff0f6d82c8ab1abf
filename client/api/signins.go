package api

import "time"

// A SignIn is how a user signs in, and when he was last here.
type SignIn struct {
	User    string     `json:"user"` // id
	Ways    []string   `json:"ways" enum:"password,totp,passkey,identity"`
	Invited *time.Time `json:"invited,omitempty"` // until when an invitation waits for him
	Seen    *time.Time `json:"seen,omitempty"`    // at this node in the last 28 days, to the hour unless he is signed in
	Now     bool       `json:"now,omitempty"`     // he is signed in
}
