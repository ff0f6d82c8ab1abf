package keyring

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// The conversation under auth.ALPNKeys: the caller sends the SHA-256 of the keyring that it has,
// encoded, zero if it has none; the answer is the length of the one that it may have, 4 bytes,
// and that ring. The length is 0 if it is the same, or if the one who is asked has none. The keys of
// gossip follow in the same way.

const (
	// talkTime bounds a conversation.
	talkTime = time.Minute
	// maxRing bounds a keyring, in bytes: it grows by 4 KB for each record that is forgotten.
	maxRing = 1 << 30
)

// Give answers a caller who may have the part of the ring.
func (k *Keeper) Give(c net.Conn, part func(*fieldcrypt.Ring) *fieldcrypt.Ring) error {
	if err := c.SetDeadline(time.Now().Add(talkTime)); err != nil {
		return err
	}
	var has [sha256.Size]byte
	if _, err := io.ReadFull(c, has[:]); err != nil {
		return fmt.Errorf("give keys: %w", err)
	}
	var ring []byte
	if r := k.Ring(); r != nil {
		ring = part(r).Encode()
	}
	if sha256.Sum256(ring) == has {
		ring = nil
	}
	_, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(ring))), ring...))
	return err
}

// Take asks the node at the other end for its keys. A master adds them to its own; a replica has
// those that it is given now, and no others. Both go on forgetting what they have forgotten.
func (k *Keeper) Take(c net.Conn) error {
	if err := c.SetDeadline(time.Now().Add(talkTime)); err != nil {
		return err
	}
	var has [sha256.Size]byte
	if r := k.Ring(); r != nil {
		has = sha256.Sum256(r.Encode())
	}
	if _, err := c.Write(has[:]); err != nil {
		return fmt.Errorf("ask for keys: %w", err)
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return fmt.Errorf("take keys: %w", err)
	}
	n := binary.BigEndian.Uint32(size[:])
	if n == 0 {
		return nil
	}
	if n > maxRing {
		return &crm.Error{Code: crm.CodeTooLarge, Op: "take keys", Message: fmt.Sprintf("a keyring of %d bytes was offered", n)}
	}
	b, err := io.ReadAll(io.LimitReader(c, int64(n)))
	if err == nil && len(b) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("take keys: %w", err)
	}
	given, err := fieldcrypt.Decode(b)
	if err != nil {
		return err
	}
	return k.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		if k.cfg.Path == "" {
			return given.Forgetting(r), nil
		}
		if joined := r.Join(given); r == nil || string(joined.Encode()) != string(r.Encode()) {
			return joined, nil
		}
		return r, nil
	})
}
