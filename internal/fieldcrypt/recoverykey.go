package fieldcrypt

import (
	"cmp"
	"time"
)

// A RecoveryKey is the public part of the key that decrypts the cluster's backups. It is in the masters' ring, so that
// they agree on it and a restore of older records does not bring back a replaced key.
type RecoveryKey struct {
	Public    string `json:"public"`     // age1…
	CreatedAt int64  `json:"created_at"` // Unix milliseconds
}

func newerRecoveryKey(a, b RecoveryKey) RecoveryKey {
	if cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.Public, b.Public)) < 0 {
		return b
	}
	return a
}

// RecoveryKey returns the current recovery key, or the zero value.
func (r *Ring) RecoveryKey() RecoveryKey {
	if r == nil {
		return RecoveryKey{}
	}
	return r.recoveryKey
}

// WithRecoveryKey returns the ring with a recovery key that replaces the current one, also if the clock is behind.
func (r *Ring) WithRecoveryKey(public string, now time.Time) *Ring {
	return r.Join(&Ring{recoveryKey: RecoveryKey{public, max(now.UnixMilli(), r.RecoveryKey().CreatedAt+1)}})
}
