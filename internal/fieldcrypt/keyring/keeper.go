package keyring

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// Config says where a keyring lives.
type Config struct {
	Path    string  // of the file; "": in memory only
	Wrapper Wrapper // of the file
	// Replace replaces a file whole and durably.
	Replace func(path string, content []byte) error
	Now     func() time.Time
}

// A Keeper holds a node's keyring. Its methods may be called by any goroutine. The zero Keeper has
// none, and gets none.
type Keeper struct {
	cfg  Config
	ring atomic.Pointer[fieldcrypt.Ring]
	turn sync.Mutex // held by who changes the ring

	spareOnce sync.Once
	spareID   fieldcrypt.RootID // of spare
	spare     [32]byte          // for files while there is no ring; it dies with the process
}

// Open reads the keyring, if it has a file and that is there.
func Open(cfg Config) (*Keeper, error) {
	k := &Keeper{cfg: cfg}
	if cfg.Path == "" {
		return k, nil
	}
	wrapped, err := os.ReadFile(cfg.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	var plain []byte
	if err == nil {
		plain, err = cfg.Wrapper.Unwrap(wrapped)
	}
	var ring *fieldcrypt.Ring
	if err == nil {
		ring, err = fieldcrypt.Decode(plain)
	}
	if err != nil {
		return nil, &crm.Error{Code: cmp.Or(codeOf(err), crm.CodeCorrupt), Op: "open keyring", Item: cfg.Path,
			Message: "the keys of sealed fields cannot be read; put back the saved " + KeyFile + ", or move the file away: another master gives this one its keys then", Err: err}
	}
	k.ring.Store(ring)
	return k, nil
}

func codeOf(err error) crm.Code {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return e.Code
	}
	return ""
}

// Ring returns the keyring as it is now; nil if there is none.
func (k *Keeper) Ring() *fieldcrypt.Ring { return k.ring.Load() }

func (k *Keeper) now() time.Time {
	if k.cfg.Now == nil {
		return time.Now()
	}
	return k.cfg.Now()
}

// Change makes the ring what fn returns of it: durably, where it has a file, before anybody
// uses it.
func (k *Keeper) Change(fn func(*fieldcrypt.Ring) (*fieldcrypt.Ring, error)) error {
	k.turn.Lock()
	defer k.turn.Unlock()
	was := k.ring.Load()
	ring, err := fn(was)
	if err != nil || ring == was {
		return err
	}
	if k.cfg.Path != "" {
		wrapped, err := k.cfg.Wrapper.Wrap(ring.Encode())
		if err != nil {
			return err
		}
		if err := k.cfg.Replace(k.cfg.Path, wrapped); err != nil {
			return &crm.Error{Code: crm.CodeUnavailable, Op: "save keyring", Item: k.cfg.Path, Message: "the keys were not changed", Err: err}
		}
	}
	k.ring.Store(ring)
	return nil
}

// rootAfter is how long after it was made a root is in force: by then the other masters have it,
// so that no value is lost with the disk of one.
const rootAfter = 2 * time.Minute

// Grow adds a root for values of the given territories; none: of all. The first one is in force at
// once.
func (k *Keeper) Grow(only ...crm.TerritoryID) error {
	return k.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		from := k.now()
		if !r.Empty() {
			from = from.Add(rootAfter)
		}
		return r.Grow(rand.Reader, from, only...)
	})
}

// FileKey returns the key of that id for files of this node; for 0 the newest, and its id. While the
// node has no keyring that is one which dies with the process.
func (k *Keeper) FileKey(id uint32) (uint32, [32]byte, error) {
	k.spareOnce.Do(func() {
		var b [4]byte
		rand.Read(b[:])
		rand.Read(k.spare[:])
		k.spareID = fieldcrypt.RootID(max(1, binary.BigEndian.Uint32(b[:])))
	})
	if root, key, ok := k.Ring().FileKey(fieldcrypt.RootID(id), k.now()); ok {
		return uint32(root), key, nil
	}
	if id == 0 || fieldcrypt.RootID(id) == k.spareID {
		return uint32(k.spareID), k.spare, nil
	}
	return 0, [32]byte{}, &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "open file of a job", Message: "its key is not here: wait until the line is up, or upload the file again"}
}

// Sealing returns an error of code keys_missing while nothing can be sealed.
func (k *Keeper) Sealing() error {
	if k.Ring().Current(k.now()) == nil {
		return &crm.Error{Code: fieldcrypt.CodeNoKeys, Op: "seal", Message: "this node has no keys of sealed fields"}
	}
	return nil
}

// Edge returns what seals the values that people enter at the node, which is of a site.
func (k *Keeper) Edge(v crm.View, site string) fieldcrypt.Edge {
	return fieldcrypt.Edge{Ring: k.Ring(), Rand: rand.Reader, Now: k.now(), Site: site, View: v}
}

// Forget destroys the keys of records.
func (k *Keeper) Forget(records []crm.RecordID) error {
	return k.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Puncture(records...), nil })
}
