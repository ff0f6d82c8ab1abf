package api

import "time"

// A SignInStatus lists a user's sign-in methods and last activity.
type SignInStatus struct {
	User                string     `json:"user"` // user id
	Methods             []string   `json:"methods" enum:"password,totp,passkey,identity"`
	InvitationExpiresAt *time.Time `json:"invitation_expires_at,omitempty"` // when the user's open invitation expires
	// The last activity at this node within 28 days; accurate to the hour unless the user is signed in.
	LastSeenAt *time.Time `json:"last_seen_at,omitempty"`
	SignedIn   bool       `json:"signed_in,omitempty"` // the user is signed in now
}
