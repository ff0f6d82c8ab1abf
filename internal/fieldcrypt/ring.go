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
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A RootID names a root; it is random and never 0.
type RootID uint32

// A Root is one generation of keys. Values are sealed under the newest one that is in force.
type Root struct {
	ID   RootID
	From int64             // Unix milliseconds from which on it is in force: by then all masters have it
	Life uint32            // even: it is in use, odd: it was dropped and has no keys
	Only []crm.TerritoryID // whose values are sealed under it; nil: all territories'

	seed        []byte    // masters have it: territory keys follow from it
	derived     *sync.Map // these, by territory, and keys of marks, by markedField, once they were asked for
	territories map[crm.TerritoryID][keySize]byte
	tree        tree
	vaults      []byte // see VaultKey; it outlives the other keys
}

// Dropped reports whether the root has no keys any more.
func (r *Root) Dropped() bool { return r.Life%2 == 1 }

// covers reports whether values of the territory are sealed under the root.
func (r *Root) covers(t crm.TerritoryID) bool { return r.Only == nil || slices.Contains(r.Only, t) }

// Punctured returns how many nodes the root's tree has: 1 if no record was forgotten since it
// was made.
func (r *Root) Punctured() int { return len(r.tree) }

// territory returns a territory's half of the keys, false if it is not here.
func (r *Root) territory(t crm.TerritoryID) ([keySize]byte, bool) {
	if k, ok := r.territories[t]; ok || r.seed == nil {
		return k, ok
	}
	return r.once(t, func() [keySize]byte { return prf(r.seed, "territory", uint64(t)) }), true
}

// once returns the derived key of that name.
func (r *Root) once(name any, derive func() [keySize]byte) [keySize]byte {
	k, ok := r.derived.Load(name)
	if !ok {
		k, _ = r.derived.LoadOrStore(name, derive())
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

// A Ring is the roots that a node has, and the records that are forgotten. The nil Ring has
// none. It is not changed once made, and may be used by any goroutine.
type Ring struct {
	roots  []*Root // oldest first
	gone   map[leaf]bool
	master bool // it has seeds
}

// Roots returns the roots, oldest first.
func (r *Ring) Roots() []*Root {
	if r == nil {
		return nil
	}
	return r.roots
}

// Forgotten returns how many records are forgotten.
func (r *Ring) Forgotten() int {
	if r == nil {
		return 0
	}
	return len(r.gone)
}

// Empty reports whether nothing can be sealed or opened.
func (r *Ring) Empty() bool {
	return !slices.ContainsFunc(r.Roots(), func(x *Root) bool { return !x.Dropped() })
}

// Whole reports whether all territories' keys follow from the ring, as at a master.
func (r *Ring) Whole() bool { return r != nil && r.master }

// Root returns the root of that id, nil if the ring lacks it.
func (r *Ring) Root(id RootID) *Root {
	for _, x := range r.Roots() {
		if x.ID == id {
			return x
		}
	}
	return nil
}

// Current returns the newest root that is in force at the time, nil if there is none.
func (r *Ring) Current(now time.Time) *Root {
	return r.inForce(now, func(*Root) bool { return true })
}

// CurrentOf returns the root under which values of the territory are sealed at the time, nil if
// there is none.
func (r *Ring) CurrentOf(t crm.TerritoryID, now time.Time) *Root {
	return r.inForce(now, func(x *Root) bool { return x.covers(t) })
}

// CurrentOfAll returns the newest root for all territories that is in force at the time, nil if there
// is none.
func (r *Ring) CurrentOfAll(now time.Time) *Root {
	return r.inForce(now, func(x *Root) bool { return x.Only == nil })
}

func (r *Ring) inForce(now time.Time, fits func(*Root) bool) *Root {
	for _, x := range slices.Backward(r.Roots()) {
		if !x.Dropped() && x.From <= now.UnixMilli() && fits(x) {
			return x
		}
	}
	return nil
}

// Grow returns the ring with a new root that is in force from a time on, for values of the given
// territories; none: of all. No key of a forgotten record follows from it either.
func (r *Ring) Grow(rand io.Reader, from time.Time, only ...crm.TerritoryID) (*Ring, error) {
	var b [4 + 2*keySize]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		return r, fmt.Errorf("new root: %w", err)
	}
	x := &Root{ID: RootID(max(1, binary.BigEndian.Uint32(b[:]))), From: from.UnixMilli(), Only: only, seed: b[4 : 4+keySize], derived: &sync.Map{}, tree: tree{{key: [keySize]byte(b[4+keySize:])}}}
	x.vaults = vaultSeed(x.seed)
	return r.Join(&Ring{roots: []*Root{x}, master: true}), nil
}

// Drop returns the ring without the keys of a root, which no other ring brings back.
func (r *Ring) Drop(id RootID) *Ring {
	return r.replace(func(x *Root) *Root {
		if x.ID == id && !x.Dropped() {
			return &Root{ID: x.ID, From: x.From, Life: x.Life + 1, vaults: x.vaults, Only: x.Only}
		}
		return x
	})
}

// Retire returns the ring without the keys of the roots that another one has replaced before a time,
// in all territories.
func (r *Ring) Retire(before time.Time) *Ring {
	out := r
	for i, x := range r.Roots() {
		replaced := slices.ContainsFunc(r.roots[i+1:], func(y *Root) bool { return y.Only == nil && y.From < before.UnixMilli() })
		if replaced && !x.Dropped() {
			out = out.Drop(x.ID)
		}
	}
	return out
}

// Revive returns the ring such that roots that were dropped elsewhere are in use again where it
// is joined: for one that comes from escrow.
func (r *Ring) Revive(known *Ring) *Ring {
	return r.replace(func(x *Root) *Root {
		old := known.Root(x.ID)
		if x.Dropped() || old == nil || !old.Dropped() {
			return x
		}
		y := *x
		y.Life = old.Life + 1
		return &y
	})
}

func (r *Ring) replace(with func(*Root) *Root) *Ring {
	out := &Ring{gone: r.gone, master: r.master}
	for _, x := range r.roots {
		out.roots = append(out.roots, with(x))
	}
	return out
}

// Join returns what both rings have. Who of them has forgotten a record makes both forget it.
func (r *Ring) Join(o *Ring) *Ring {
	switch {
	case r == nil:
		r = &Ring{}
	case o == nil:
		return r
	}
	out := &Ring{roots: slices.Clone(r.roots), gone: maps.Clone(r.gone), master: r.master || o.master}
	for _, x := range o.Roots() {
		i := slices.IndexFunc(out.roots, func(y *Root) bool { return y.ID == x.ID })
		switch {
		case i < 0:
			out.roots = append(out.roots, x)
		case out.roots[i].Life < x.Life || out.roots[i].Life == x.Life && out.roots[i].seed == nil && x.seed != nil:
			out.roots[i] = x.keeping(out.roots[i].vaults)
		default:
			out.roots[i] = out.roots[i].keeping(x.vaults)
		}
	}
	slices.SortFunc(out.roots, func(a, b *Root) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.ID, b.ID)) })
	return out.puncture(slices.Collect(maps.Keys(o.goneOrNone())))
}

// Forgetting returns the ring without the keys of the records that another one has forgotten.
func (r *Ring) Forgetting(o *Ring) *Ring { return r.Join(&Ring{gone: o.goneOrNone()}) }

func (r *Ring) goneOrNone() map[leaf]bool {
	if r == nil {
		return nil
	}
	return r.gone
}

// Puncture returns the ring from which no key of the records follows, under no root that it has
// or will get. It is r itself if that is so already.
func (r *Ring) Puncture(records ...crm.RecordID) *Ring {
	var gone []leaf
	for _, id := range records {
		if l := leafOf(id); !r.goneOrNone()[l] {
			gone = append(gone, l)
		}
	}
	if len(gone) == 0 {
		return r
	}
	if r == nil {
		r = &Ring{}
	}
	return r.puncture(gone)
}

// puncture takes the keys at the leaves, and at those that are gone already, from all roots.
func (r *Ring) puncture(more []leaf) *Ring {
	gone := maps.Clone(r.gone)
	if gone == nil {
		gone = map[leaf]bool{}
	}
	for _, l := range more {
		gone[l] = true
	}
	all := slices.Sorted(maps.Keys(gone))
	out := r.replace(func(x *Root) *Root {
		y := *x
		y.tree = x.tree.without(all)
		return &y
	})
	out.gone = gone
	return out
}

// Restrict returns the part of the ring that opens and seals values of the territories only, and
// the vault of one node. No territory's key follows from another's, and no node's.
func (r *Ring) Restrict(n crm.NodeID, territories []crm.TerritoryID) *Ring {
	if r == nil {
		return nil
	}
	out := r.replace(func(x *Root) *Root {
		y := *x
		y.vaults = r.vaultSeedOf(x, n)
		y.seed, y.territories = nil, map[crm.TerritoryID][keySize]byte{}
		for _, t := range territories {
			if k, ok := x.territory(t); ok && !x.Dropped() {
				y.territories[t] = k
			}
		}
		return &y
	})
	out.master = false
	return out
}

// FileKey returns a key for files of a node, of a root or, for 0, of the one in force, and which
// that is; false if the ring lacks it.
func (r *Ring) FileKey(id RootID, now time.Time) (RootID, [keySize]byte, bool) {
	x := r.CurrentOf(crm.Shared, now)
	if id != 0 {
		x = r.Root(id)
	}
	if x == nil || x.Dropped() {
		return 0, [keySize]byte{}, false
	}
	half, ok := x.territory(crm.Shared)
	return x.ID, prf(half[:], "file"), ok
}

// ringFormat is the version of an encoded ring.
const ringFormat = 1

type ringJSON struct {
	Format int        `json:"format"`
	Roots  []rootJSON `json:"roots"`
	Gone   []byte     `json:"gone,omitempty"` // leaves, 8 bytes each, rising
}

type rootJSON struct {
	ID          RootID                     `json:"id"`
	From        int64                      `json:"from"`
	Life        uint32                     `json:"life,omitempty"`
	Only        []crm.TerritoryID          `json:"only,omitempty"`
	Seed        []byte                     `json:"seed,omitempty"`
	Territories map[crm.TerritoryID][]byte `json:"territories,omitempty"`
	Tree        []byte                     `json:"tree,omitempty"`
	Vaults      []byte                     `json:"vaults,omitempty"`
}

// Encode writes the ring with its keys. Equal rings have equal bytes.
func (r *Ring) Encode() []byte {
	out := ringJSON{Format: ringFormat}
	for _, x := range r.Roots() {
		j := rootJSON{ID: x.ID, From: x.From, Life: x.Life, Only: x.Only, Seed: x.seed, Tree: x.tree.encode(), Vaults: x.vaults, Territories: map[crm.TerritoryID][]byte{}}
		for t, k := range x.territories {
			j.Territories[t] = k[:]
		}
		out.Roots = append(out.Roots, j)
	}
	for _, l := range slices.Sorted(maps.Keys(r.goneOrNone())) {
		out.Gone = binary.BigEndian.AppendUint64(out.Gone, uint64(l))
	}
	b, err := json.Marshal(out)
	if err != nil {
		panic("seal: a ring does not encode: " + err.Error()) // numbers and bytes
	}
	return b
}

var errRing = errors.New("the keyring is damaged")

// Decode reads what Encode wrote.
func Decode(b []byte) (*Ring, error) {
	var in ringJSON
	d := json.NewDecoder(bytes.NewReader(b))
	if err := d.Decode(&in); err != nil {
		return nil, fmt.Errorf("%w: %w", errRing, err)
	}
	if in.Format != ringFormat {
		return nil, &crm.Error{Code: crm.CodeFormat, Op: "read keyring", Message: fmt.Sprintf("format %d is not known here; upgrade this tradepost", in.Format)}
	}
	out := &Ring{gone: map[leaf]bool{}}
	for _, j := range in.Roots {
		x := &Root{ID: j.ID, From: j.From, Life: j.Life, Only: j.Only, seed: j.Seed, vaults: j.Vaults, derived: &sync.Map{}, territories: map[crm.TerritoryID][keySize]byte{}}
		t, ok := decodeTree(j.Tree)
		x.tree = t
		if !ok || j.ID == 0 || out.Root(j.ID) != nil || len(j.Seed) != 0 && len(j.Seed) != keySize || len(j.Vaults) != 0 && len(j.Vaults) != keySize || x.Dropped() && len(j.Seed)+len(j.Tree)+len(j.Territories) > 0 {
			return nil, errRing
		}
		if len(j.Vaults) == 0 && len(j.Seed) > 0 { // a release without vaults wrote it
			x.vaults = vaultSeed(j.Seed)
		}
		for t, k := range j.Territories {
			if len(k) != keySize {
				return nil, errRing
			}
			x.territories[t] = [keySize]byte(k)
		}
		out.roots, out.master = append(out.roots, x), out.master || len(j.Seed) > 0
	}
	if len(in.Gone)%8 != 0 {
		return nil, errRing
	}
	for b := in.Gone; len(b) > 0; b = b[8:] {
		out.gone[leaf(binary.BigEndian.Uint64(b))] = true
	}
	return (*Ring)(nil).Join(out), nil // in order, and without the keys of what is gone, whatever was written
}
