package api

import "time"

// CredentialText is a way in which a user proves who he is, without what proves it.
type CredentialText struct {
	ID   string    `json:"id"`
	Kind string    `json:"kind"`
	Name string    `json:"name,omitempty"`
	Made time.Time `json:"made"`
}

// A BeginCredentialRequest starts the registration of a second factor.
type BeginCredentialRequest struct {
	Kind string `json:"kind" enum:"passkey,totp"`
}

// A CredentialRequest adds a password, or completes the registration of a second factor.
type CredentialRequest struct {
	Proof
	Kind string `json:"kind" enum:"password,passkey,totp"`
	Name string `json:"name,omitempty"`
}

// An AddedCredential is the response to a CredentialRequest.
type AddedCredential struct {
	Kind          string   `json:"kind"`
	RecoveryCodes []string `json:"recovery_codes,omitempty"` // of totp; they are shown only once
}
