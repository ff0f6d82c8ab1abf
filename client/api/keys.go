package api

import "time"

// A KeyringStatus describes the field encryption keys that a node has.
type KeyringStatus struct {
	Ready     bool      `json:"ready"`           // the node can encrypt and decrypt values
	Destroyed int       `json:"destroyed"`       // number of records whose keys were destroyed
	Roots     []RootKey `json:"roots,omitempty"` // oldest first

	RecoveryKey *ClusterRecoveryKey `json:"recovery_key,omitempty"` // masters only
}

// A RootKey describes a root key, from which one generation of field encryption keys is derived. Dropped
// means that its keys have been discarded.
type RootKey struct {
	ID          uint32    `json:"id"`
	From        time.Time `json:"from"`                  // when it starts being used for encryption
	Current     bool      `json:"current"`               // true until a newer generation replaces it
	Territories int       `json:"territories,omitempty"` // number of territories that it covers; omitted if it covers all
	Dropped     bool      `json:"dropped,omitempty"`
	Orphaned    bool      `json:"orphaned,omitempty"` // the masters lack it, so this replica uses it only to decrypt
}

// SealedKeys describes the copy of its keys that a replica keeps for an offline restart.
type SealedKeys struct {
	Locked    bool   `json:"locked,omitempty"`
	TPM       bool   `json:"tpm,omitempty" doc:"The keys are sealed for the machine's TPM"`
	TPMFailed bool   `json:"tpm_failed,omitempty" doc:"The last use of the TPM failed"`
	Passwords int    `json:"passwords,omitempty" doc:"Number of users whose password unlocks the keys"`
	LockID    string `json:"lock_id,omitempty" doc:"Identifies the unlock key, if there is one"`
}

// Method returns the most convenient way to unlock the keys: tpm, password, unlock_key or none.
func (s SealedKeys) Method() string {
	switch {
	case s.TPM && !s.TPMFailed:
		return "tpm"
	case s.Passwords > 0:
		return "password"
	case s.LockID != "":
		return "unlock_key"
	}
	return "none"
}

// An UnlockRequest has either the email address and password of a site manager or an admin, or an unlock key.
type UnlockRequest struct {
	Email     string `json:"email,omitempty"`
	Password  string `json:"password,omitempty"`
	UnlockKey string `json:"unlock_key,omitempty"`
}

// A ClusterRecoveryKey is the key that decrypts the cluster's backups.
type ClusterRecoveryKey struct {
	PublicKey string    `json:"public_key"`
	CreatedAt time.Time `json:"created_at"`
	Secret    string    `json:"secret,omitempty" doc:"Returned only when the key is created; the cluster does not keep it"`
}
