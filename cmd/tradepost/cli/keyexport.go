package cli

import (
	"bytes"
	"fmt"

	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
)

// KeysLostFlag is the flag that confirms the permanent loss of field encryption keys.
const KeysLostFlag = "keys-lost"

// ReadKeyExports returns the union of the key exports in files, or nil if there are none. identityFile holds
// the age private keys that decrypt them, and identityFlag names its flag in errors.
func ReadKeyExports(c *Env, files []string, identityFlag, identityFile string) (ring *fieldcrypt.Ring, err error) {
	for _, name := range files {
		escrow, err := c.ReadFile(name)
		if err != nil {
			return nil, UsageError(name, "%s", ErrorCause(err))
		}
		identity, err := c.ReadFile(identityFile)
		if err != nil {
			return nil, UsageError(identityFlag, "%s", ErrorCause(err))
		}
		exported, err := keyring.ReadEscrow(bytes.NewReader(escrow), bytes.NewReader(identity))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		ring = ring.Import(exported)
	}
	return ring, nil
}
