package keyring

import "filippo.io/age"

// NewRecoveryKey generates a cluster recovery key in age format. The secret is for the admin, and must not be stored.
func NewRecoveryKey() (secret, public string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return key.String(), key.Recipient().String(), nil
}
