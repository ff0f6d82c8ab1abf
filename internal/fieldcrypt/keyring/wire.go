package keyring

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// The auth.ALPNKeys protocol: a master sends the SHA-256 of its encoded keyring, and a replica that of the
// last keyring that it received, or zeros if there is none. The server replies with a 4-byte length and the
// ring that the client is entitled to. The length is 0 if that ring is unchanged or the server has nothing
// to send. The gossip keys follow in the same format.

// maxRingSize limits the size of a keyring in bytes. A ring grows by 4 KB for each destroyed record key.
const maxRingSize = 1 << 30

// Serve answers a key request on c. restrict receives the ring, which may be nil, and returns the keys
// that the client is entitled to, or nil to leave the client's keys unchanged.
func (k *Keeper) Serve(c io.ReadWriter, restrict func(*fieldcrypt.Ring) *fieldcrypt.Ring) error {
	var clientDigest [sha256.Size]byte
	if _, err := io.ReadFull(c, clientDigest[:]); err != nil {
		return fmt.Errorf("serve keys: %w", err)
	}
	var ring []byte
	if r := restrict(k.Ring()); r != nil {
		ring = r.Encode()
	}
	if sha256.Sum256(ring) == clientDigest {
		ring = nil
	}
	_, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(ring))), ring...))
	return err
}

// Fetch requests keys from the node at the other end of c. A master merges them with its own, and a
// replica replaces its own with them, except for orphans (see [Config]). Destroyed record keys stay
// destroyed in both cases.
func (k *Keeper) Fetch(c io.ReadWriter) error {
	clientDigest := k.digest()
	if _, err := c.Write(clientDigest[:]); err != nil {
		return fmt.Errorf("request keys: %w", err)
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return fmt.Errorf("fetch keys: %w", err)
	}
	n := binary.BigEndian.Uint32(size[:])
	if n == 0 {
		return nil
	}
	if n > maxRingSize {
		return &crm.Error{Code: crm.CodeTooLarge, Op: "fetch keys", Message: fmt.Sprintf("the peer's keyring is too large (%d bytes)", n)}
	}
	b, err := io.ReadAll(io.LimitReader(c, int64(n)))
	if err == nil && len(b) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("fetch keys: %w", err)
	}
	received, err := fieldcrypt.Decode(b)
	if err != nil {
		return err
	}
	return k.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		if k.cfg.Path == "" {
			k.upstreamDigest = sha256.Sum256(b)
			return k.adopt(r, received), nil
		}
		if joined := r.Join(received); r == nil || string(joined.Encode()) != string(r.Encode()) {
			return joined, nil
		}
		return r, nil
	})
}

// digest returns the digest of the ring that the server need not send again.
func (k *Keeper) digest() [sha256.Size]byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := k.Ring(); r != nil && k.cfg.Path != "" {
		return sha256.Sum256(r.Encode())
	}
	return k.upstreamDigest
}
