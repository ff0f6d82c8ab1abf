package api

import "time"

// SessionText is a person who is signed in, as the API shows it.
type SessionText struct {
	ID        string     `json:"id"`
	Actor     string     `json:"actor"` // e-mail address
	Way       string     `json:"way"`   // how he proved who he is
	Address   string     `json:"address"`
	Agent     string     `json:"agent"`
	Made      time.Time  `json:"made"`
	Seen      time.Time  `json:"seen"`
	Confirmed *time.Time `json:"confirmed,omitempty"`                                 // when he last did; left out: somebody else vouched for him
	Current   bool       `json:"current,omitempty"`                                   // it is the one of this request
	May       []string   `json:"may,omitempty" enum:"administer,audit,approve,erase"` // of this session: what of an administrator's work is his: administer (all rights), audit, approve (emergencies) and erase (persons)
	Owes      string     `json:"owes,omitempty" enum:"set_up,confirm"`                // set_up or confirm: nothing else is served before he has added, or shown, more than a password
}

// A Proof authenticates a user: an e-mail address and a password, with a code if the account has a
// second factor, or the response of a passkey.
type Proof struct {
	Email    string `json:"email,omitempty"`
	Password string `json:"password,omitempty" format:"password"`
	Code     string `json:"code,omitempty" doc:"A one-time code or a recovery code"`
	Passkey  Opaque `json:"passkey,omitempty" doc:"The credential that the browser's WebAuthn API returned"`
}

// A SignInRequest is a proof, or an invitation with a new password.
type SignInRequest struct {
	Proof
	Invitation string `json:"invitation,omitempty"`
}

// A PasswordRequest sets a password.
type PasswordRequest struct {
	Password string `json:"password" format:"password"`
}
