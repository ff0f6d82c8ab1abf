package api

import "time"

// A Credential describes one of a user's sign-in methods. It contains no secret.
type Credential struct {
	ID        string    `json:"id"`
	Kind      string    `json:"kind"`
	Name      string    `json:"name,omitempty"`
	CreatedAt time.Time `json:"created_at"`
}

// A BeginCredentialRequest starts the registration of a second factor.
type BeginCredentialRequest struct {
	Kind string `json:"kind" enum:"passkey,totp"`
}

// A CredentialRequest adds a password, or completes the registration of a second factor.
type CredentialRequest struct {
	Authentication
	Kind string `json:"kind" enum:"password,passkey,totp"`
	Name string `json:"name,omitempty"`
}

// An AddedCredential is the response to a CredentialRequest.
type AddedCredential struct {
	Kind          string   `json:"kind"`
	RecoveryCodes []string `json:"recovery_codes,omitempty"` // for totp; shown only once
}
