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
	Confirmed *time.Time `json:"confirmed,omitempty"` // when he last did; left out: somebody else vouched for him
	Current   bool       `json:"current,omitempty"`   // it is the one of this request
	May       []string   `json:"may,omitempty"`       // of this session: what of an administrator's work is his: administer (all rights), audit, approve (emergencies) and erase (persons)
	Owes      string     `json:"owes,omitempty"`      // set_up or confirm: nothing else is served before he has added, or shown, more than a password
}
