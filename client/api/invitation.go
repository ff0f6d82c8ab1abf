package api

import "time"

// An Invitation is a single-use sign-in link. Either it was emailed to SentTo, or URL is the link, which must be
// kept secret.
type Invitation struct {
	URL       string    `json:"url,omitempty" doc:"Only a path if the node has no URL"`
	TrustURL  string    `json:"trust_url,omitempty" doc:"The page on how to trust the web CA, if the link may need it"`
	SentTo    string    `json:"sent_to,omitempty"`
	Postponed string    `json:"postponed,omitempty"` // why the email has to wait; URL is then set for a user, but not for a customer
	ExpiresAt time.Time `json:"expires_at"`

	WaitingBranch string `json:"waiting_branch,omitempty" doc:"The user's site, if the link leads to head office because its branch has not joined"`
}

// An InviteRequest invites a user to set a password.
type InviteRequest struct {
	ResetCredentials bool `json:"reset_credentials,omitempty" doc:"Also remove the user's credentials"`
	SendEmail        bool `json:"send_email,omitempty" doc:"Send the link by email instead of returning it"`
}
