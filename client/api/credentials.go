package api

import "time"

// CredentialText is a way in which a user proves who he is, without what proves it.
type CredentialText struct {
	ID   string    `json:"id"`
	Kind string    `json:"kind"`
	Name string    `json:"name,omitempty"`
	Made time.Time `json:"made"`
}
