package fieldcrypt

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// A RootID identifies a root key. It is random and never 0.
type RootID uint32

// String returns the ID as 8 hexadecimal digits.
func (id RootID) String() string { return fmt.Sprintf("%08x", uint32(id)) }

// A Root is a root key: one generation of encryption keys. Values are encrypted under the newest active
// root.
type Root struct {
	ID         RootID
	ActiveFrom int64 // activation time in Unix milliseconds; all masters have the root by then
	// StateVersion is incremented each time the root is dropped or reinstated, so an odd value means dropped.
	// Join keeps the root with the higher value.
	StateVersion    uint32
	OnlyTerritories []crm.TerritoryID // the territories that use this root; nil means all
	Orphaned        bool              // the masters do not have the root, so it only decrypts; replicas only, see Ring.Adopt

	seed          []byte           // masters only; territory keys are derived from it
	keyCache      *concurrency.Map // cache of territory keys (by territory) and blind index keys (by indexedField)
	territoryKeys map[crm.TerritoryID][keySize]byte
	tree          tree
	diskSeed      []byte // see DiskKey; kept after the root is dropped
}

// Dropped reports whether the root's keys have been discarded.
func (r *Root) Dropped() bool { return r.StateVersion%2 == 1 }

// covers reports whether the root applies to the territory.
func (r *Root) covers(t crm.TerritoryID) bool {
	return r.OnlyTerritories == nil || slices.Contains(r.OnlyTerritories, t)
}

// territoryKey returns the key of a territory, or false if this node does not have it.
func (r *Root) territoryKey(t crm.TerritoryID) ([keySize]byte, bool) {
	if k, ok := r.territoryKeys[t]; ok || r.seed == nil {
		return k, ok
	}
	return r.cachedKey(t, func() [keySize]byte { return prf(r.seed, "territory", uint64(t)) }), true
}

// cachedKey returns the named derived key, computing it on first use.
func (r *Root) cachedKey(name any, derive func() [keySize]byte) [keySize]byte {
	k, ok := r.keyCache.Load(name)
	if !ok {
		k, _ = r.keyCache.LoadOrStore(name, derive())
	}
	return k.([keySize]byte)
}

// prf returns HMAC-SHA-256 of a purpose and numbers.
func prf(key []byte, purpose string, numbers ...uint64) (out [keySize]byte) {
	h := hmac.New(sha256.New, key)
	msg := append(make([]byte, 0, 64), purpose...)
	for _, n := range numbers {
		msg = binary.BigEndian.AppendUint64(msg, n)
	}
	h.Write(msg)
	h.Sum(out[:0])
	return out
}

// A Ring holds a node's roots and the set of records whose keys were destroyed. A nil Ring is empty. A
// Ring is immutable and safe for concurrent use.
type Ring struct {
	roots     []*Root // oldest first
	destroyed map[leaf]bool
	master    bool // this is a master's ring: the roots include their seeds

	recoveryKey RecoveryKey // masters only
}

// Roots returns the roots, oldest first.
func (r *Ring) Roots() []*Root {
	if r == nil {
		return nil
	}
	return r.roots
}

// DestroyedCount returns the number of records whose keys were destroyed.
func (r *Ring) DestroyedCount() int {
	if r == nil {
		return 0
	}
	return len(r.destroyed)
}

// Empty reports whether the ring has no usable roots.
func (r *Ring) Empty() bool {
	return !slices.ContainsFunc(r.Roots(), func(root *Root) bool { return !root.Dropped() })
}

// HasAllKeys reports whether the ring can derive the key of every territory, as on a master.
func (r *Ring) HasAllKeys() bool { return r != nil && r.master }

// Root returns the root with the given ID, or nil.
func (r *Ring) Root(id RootID) *Root {
	for _, root := range r.Roots() {
		if root.ID == id {
			return root
		}
	}
	return nil
}

// SelectionTime returns the time for which to select the active root. That is now, unless the clock is behind or the
// cluster was created under a clock that was ahead. It is then the time of the newest root.
func (r *Ring) SelectionTime(now time.Time) time.Time {
	if r.Empty() || r.ActiveGlobalRoot(now) != nil {
		return now
	}
	if r.HasAllKeys() && r.roots[0].ActiveFrom <= now.UnixMilli() { // a master waits until the others have a new root
		return now
	}
	return time.UnixMilli(r.roots[len(r.roots)-1].ActiveFrom)
}

// ActiveRoot returns the newest root that is active at now, or nil.
func (r *Ring) ActiveRoot(now time.Time) *Root {
	return r.newestActive(now, func(*Root) bool { return true })
}

// ActiveRootFor returns the root that encrypts the territory's values at now, or nil.
func (r *Ring) ActiveRootFor(t crm.TerritoryID, now time.Time) *Root {
	return r.newestActive(now, func(root *Root) bool { return root.covers(t) })
}

// ActiveGlobalRoot returns the newest root that is active at now and covers all territories, or nil.
func (r *Ring) ActiveGlobalRoot(now time.Time) *Root {
	return r.newestActive(now, func(root *Root) bool { return root.OnlyTerritories == nil })
}

func (r *Ring) newestActive(now time.Time, match func(*Root) bool) *Root {
	for _, root := range slices.Backward(r.Roots()) {
		if !root.Dropped() && !root.Orphaned && root.ActiveFrom <= now.UnixMilli() && match(root) {
			return root
		}
	}
	return nil
}

// AddRoot returns the ring with a new root that becomes active at from. The root covers the given
// territories, or all if none are given. Destroyed record keys cannot be derived from it either.
func (r *Ring) AddRoot(rand io.Reader, from time.Time, only ...crm.TerritoryID) (*Ring, error) {
	var b [4 + 2*keySize]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		return r, fmt.Errorf("new root: %w", err)
	}
	root := &Root{
		ID:              RootID(max(1, binary.BigEndian.Uint32(b[:]))),
		ActiveFrom:      from.UnixMilli(),
		OnlyTerritories: only,
		seed:            b[4 : 4+keySize],
		keyCache:        &concurrency.Map{},
		tree:            tree{{key: [keySize]byte(b[4+keySize:])}},
	}
	root.diskSeed = deriveDiskSeed(root.seed)
	return r.Join(&Ring{roots: []*Root{root}, master: true}), nil
}

// Drop returns the ring without a root's keys. Joining another ring does not restore them.
func (r *Ring) Drop(id RootID) *Ring {
	return r.mapRoots(func(root *Root) *Root {
		if root.ID == id && !root.Dropped() {
			return &Root{
				ID:              root.ID,
				ActiveFrom:      root.ActiveFrom,
				StateVersion:    root.StateVersion + 1,
				diskSeed:        root.diskSeed,
				OnlyTerritories: root.OnlyTerritories,
			}
		}
		return root
	})
}

// DropSuperseded drops every root that was superseded in all territories before the given time.
func (r *Ring) DropSuperseded(before time.Time) *Ring {
	out := r
	for i, root := range r.Roots() {
		replaced := slices.ContainsFunc(r.roots[i+1:], func(y *Root) bool { return y.OnlyTerritories == nil && y.ActiveFrom < before.UnixMilli() })
		if replaced && !root.Dropped() {
			out = out.Drop(root.ID)
		}
	}
	return out
}

// Import returns the union of r and a ring from a backup. Unlike Join, it keeps a root that only one of them has
// dropped, because restored data may still need it.
func (r *Ring) Import(saved *Ring) *Ring {
	return r.ReinstateDropped(saved).Join(saved.ReinstateDropped(r))
}

// ReinstateDropped prepares r to be joined with known. It raises the StateVersion of each root that r has
// and known has dropped, so that Join reinstates it.
func (r *Ring) ReinstateDropped(known *Ring) *Ring {
	return r.mapRoots(func(root *Root) *Root {
		old := known.Root(root.ID)
		if root.Dropped() || old == nil || !old.Dropped() {
			return root
		}
		y := *root
		y.StateVersion = old.StateVersion + 1
		return &y
	})
}

// Adopt returns the ring of a replica that has r and receives upstream. The upstream ring decides about
// every root that it lists, so retired roots and the keys of revoked territories are discarded. A root that
// it does not list was lost by the masters, and r may be the last copy, so it is kept as an orphan.
// Destroyed record keys stay destroyed.
func (r *Ring) Adopt(upstream *Ring) *Ring {
	kept := &Ring{destroyed: r.destroyedLeaves()}
	for _, root := range r.Roots() {
		if upstream.Root(root.ID) == nil && !root.Dropped() {
			orphan := *root
			orphan.Orphaned = true
			kept.roots = append(kept.roots, &orphan)
		}
	}
	return upstream.Join(kept).WithDiskKeys(r) // a relay cannot send them
}

func (r *Ring) mapRoots(transform func(*Root) *Root) *Ring {
	if r == nil {
		return nil
	}
	out := &Ring{destroyed: r.destroyed, master: r.master, recoveryKey: r.recoveryKey}
	for _, root := range r.roots {
		out.roots = append(out.roots, transform(root))
	}
	return out
}

// Join returns the union of two rings. A record key that is destroyed in either is destroyed in the
// result.
func (r *Ring) Join(other *Ring) *Ring {
	if other == nil {
		return r
	}
	if r == nil {
		r = &Ring{}
	}
	out := &Ring{roots: slices.Clone(r.roots), destroyed: maps.Clone(r.destroyed), master: r.master || other.master}
	out.recoveryKey = newerRecoveryKey(r.recoveryKey, other.recoveryKey)
	for _, root := range other.Roots() {
		i := slices.IndexFunc(out.roots, func(y *Root) bool { return y.ID == root.ID })
		switch {
		case i < 0:
			out.roots = append(out.roots, root)
		case out.roots[i].StateVersion < root.StateVersion || out.roots[i].StateVersion == root.StateVersion && out.roots[i].seed == nil && root.seed != nil:
			out.roots[i] = root.withDiskSeed(out.roots[i].diskSeed)
		default:
			out.roots[i] = out.roots[i].withDiskSeed(root.diskSeed)
		}
	}
	slices.SortFunc(out.roots, func(a, b *Root) int { return cmp.Or(cmp.Compare(a.ActiveFrom, b.ActiveFrom), cmp.Compare(a.ID, b.ID)) })
	return out.puncture(slices.Collect(maps.Keys(other.destroyedLeaves())))
}

// PunctureFrom returns the ring without the record keys that other has destroyed.
func (r *Ring) PunctureFrom(other *Ring) *Ring {
	return r.Join(&Ring{destroyed: other.destroyedLeaves()})
}

func (r *Ring) destroyedLeaves() map[leaf]bool {
	if r == nil {
		return nil
	}
	return r.destroyed
}

// Puncture returns a ring that cannot derive the records' keys under any current or future root. It
// returns r if they are already destroyed.
func (r *Ring) Puncture(records ...crm.RecordRef) *Ring {
	var punctured []leaf
	for _, ref := range records {
		if l := leafOf(ref); !r.destroyedLeaves()[l] {
			punctured = append(punctured, l)
		}
	}
	if len(punctured) == 0 {
		return r
	}
	if r == nil {
		r = &Ring{}
	}
	return r.puncture(punctured)
}

// puncture removes the keys at the given leaves, and at all previously destroyed leaves, from every root.
func (r *Ring) puncture(leaves []leaf) *Ring {
	punctured := maps.Clone(r.destroyed)
	if punctured == nil {
		punctured = map[leaf]bool{}
	}
	for _, l := range leaves {
		punctured[l] = true
	}
	sortedLeaves := slices.Sorted(maps.Keys(punctured))
	out := r.mapRoots(func(root *Root) *Root {
		y := *root
		y.tree = root.tree.without(sortedLeaves)
		return &y
	})
	out.destroyed = punctured
	return out
}

// Restrict returns a ring that has only the keys of the given territories and the disk keys of node n.
// Keys of other territories or nodes cannot be derived from it.
func (r *Ring) Restrict(n crm.NodeID, territories []crm.TerritoryID) *Ring {
	if r == nil {
		return nil
	}
	out := r.mapRoots(func(root *Root) *Root {
		y := *root
		y.diskSeed = r.nodeDiskSeed(root, n)
		y.seed, y.territoryKeys = nil, map[crm.TerritoryID][keySize]byte{}
		for _, t := range territories {
			if k, ok := root.territoryKey(t); ok && !root.Dropped() {
				y.territoryKeys[t] = k
			}
		}
		return &y
	})
	out.master, out.recoveryKey = false, RecoveryKey{}
	return out
}

// FileKey returns the key that encrypts a node's job files under root id, or under the active root if id
// is 0, along with the ID of the root used. It returns false if the ring does not have the key.
func (r *Ring) FileKey(id RootID, now time.Time) (RootID, [keySize]byte, bool) {
	root := r.ActiveRootFor(crm.Shared, now)
	if id != 0 {
		root = r.Root(id)
	}
	if root == nil || root.Dropped() {
		return 0, [keySize]byte{}, false
	}
	territoryKey, ok := root.territoryKey(crm.Shared)
	return root.ID, prf(territoryKey[:], "file"), ok
}

// ringFormat is the version of an encoded ring.
const ringFormat = 1

type ringJSON struct {
	Format    int        `json:"format"`
	Roots     []rootJSON `json:"roots"`
	Destroyed []byte     `json:"gone,omitempty"` // destroyed leaves, 8 bytes each, ascending

	RecoveryKey RecoveryKey `json:"recovery_key,omitzero"`
}

type rootJSON struct {
	ID           RootID                     `json:"id"`
	From         int64                      `json:"from"`
	StateVersion uint32                     `json:"life,omitempty"`
	Only         []crm.TerritoryID          `json:"only,omitempty"`
	Orphaned     bool                       `json:"orphaned,omitempty"`
	Seed         []byte                     `json:"seed,omitempty"`
	Territories  map[crm.TerritoryID][]byte `json:"territories,omitempty"`
	Tree         []byte                     `json:"tree,omitempty"`
	DiskSeed     []byte                     `json:"vaults,omitempty"`
}

// Encode serializes the ring, including its keys. Equal rings have equal encodings.
func (r *Ring) Encode() []byte {
	out := ringJSON{Format: ringFormat, RecoveryKey: r.RecoveryKey()}
	for _, root := range r.Roots() {
		j := rootJSON{
			ID:           root.ID,
			From:         root.ActiveFrom,
			StateVersion: root.StateVersion,
			Only:         root.OnlyTerritories,
			Orphaned:     root.Orphaned,
			Seed:         root.seed,
			Tree:         root.tree.encode(),
			DiskSeed:     root.diskSeed,
			Territories:  map[crm.TerritoryID][]byte{},
		}
		for t, k := range root.territoryKeys {
			j.Territories[t] = k[:]
		}
		out.Roots = append(out.Roots, j)
	}
	for _, l := range slices.Sorted(maps.Keys(r.destroyedLeaves())) {
		out.Destroyed = binary.BigEndian.AppendUint64(out.Destroyed, uint64(l))
	}
	b, err := json.Marshal(out)
	if err != nil {
		panic("fieldcrypt: encode ring: " + err.Error()) // cannot happen: only numbers and bytes
	}
	return b
}

var errCorruptRing = errors.New("the keyring is corrupt")

// Decode parses the output of Encode.
func Decode(b []byte) (*Ring, error) {
	var in ringJSON
	d := json.NewDecoder(bytes.NewReader(b))
	if err := d.Decode(&in); err != nil {
		return nil, fmt.Errorf("%w: %w", errCorruptRing, err)
	}
	if in.Format != ringFormat {
		message := fmt.Sprintf("unsupported format %d; upgrade tradepost on this node", in.Format)
		return nil, &crm.Error{Code: crm.CodeFormat, Op: "read keyring", Message: message}
	}
	out := &Ring{destroyed: map[leaf]bool{}, recoveryKey: in.RecoveryKey}
	for _, j := range in.Roots {
		root := &Root{
			ID:              j.ID,
			ActiveFrom:      j.From,
			StateVersion:    j.StateVersion,
			OnlyTerritories: j.Only,
			Orphaned:        j.Orphaned,
			seed:            j.Seed,
			diskSeed:        j.DiskSeed,
			keyCache:        &concurrency.Map{},
			territoryKeys:   map[crm.TerritoryID][keySize]byte{},
		}
		t, ok := decodeTree(j.Tree)
		root.tree = t
		badSeed := len(j.Seed) != 0 && len(j.Seed) != keySize
		badDiskSeed := len(j.DiskSeed) != 0 && len(j.DiskSeed) != keySize
		hasKeys := len(j.Seed)+len(j.Tree)+len(j.Territories) > 0
		if !ok || j.ID == 0 || out.Root(j.ID) != nil || badSeed || badDiskSeed || root.Dropped() && hasKeys {
			return nil, errCorruptRing
		}
		if len(j.DiskSeed) == 0 && len(j.Seed) > 0 { // written by a release without disk encryption
			root.diskSeed = deriveDiskSeed(j.Seed)
		}
		for t, k := range j.Territories {
			if len(k) != keySize {
				return nil, errCorruptRing
			}
			root.territoryKeys[t] = [keySize]byte(k)
		}
		out.roots, out.master = append(out.roots, root), out.master || len(j.Seed) > 0
	}
	if len(in.Destroyed)%8 != 0 {
		return nil, errCorruptRing
	}
	for b := in.Destroyed; len(b) > 0; b = b[8:] {
		out.destroyed[leaf(binary.BigEndian.Uint64(b))] = true
	}
	return (*Ring)(nil).Join(out), nil // sort the roots and remove destroyed keys, regardless of the input
}
