package dedupe

import (
	"cmp"
	"hash/fnv"
	"iter"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Pair is two records that may stand for the same; A is the older one.
type Pair struct {
	A, B *crm.Record
	Likeness
}

// A Source is all records of an entity.
type Source struct {
	Entity *crm.Entity
	Count  int                           // about how many there are
	Scan   iter.Seq2[*crm.Record, error] // the live ones; may be asked for several times
	Record func(crm.EntityID, crm.RecordID) (*crm.Record, error)

	Distinction *crm.Entity // of the records that say who is not the same; nil: there are none
}

// DistinctionID returns the id of the record which says that two others are not the same.
func DistinctionID(a, b crm.RecordID) crm.RecordID {
	if slices.Compare(a[:], b[:]) > 0 {
		a, b = b, a
	}
	return a.Derive("is not " + b.String())
}

const (
	// maxKeys is about how many keys a Scan holds at a time, of 24 bytes each. Where there
	// are more it reads the records several times.
	maxKeys = 1 << 20
	// keysEach is about how many keys a record has.
	keysEach = 4
	// maxBlock bounds the records of one key that are compared, each with each: of more the
	// key says nothing.
	maxBlock = 30
)

// A key stands for something that a record has, by which it meets others.
type key struct {
	hash uint64
	id   crm.RecordID
}

// Scan yields the pairs of records that are likely the same, each once, in no order.
// Records are compared if they share their name, an e-mail, a telephone number, a
// registration or an address, so the time grows with their number and not with its square.
// Pairs that a person has parted, or said to be two, are left out.
func Scan(s Source) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		c := comparison{Source: s, yield: yield, common: map[uint64]bool{}}
		passes := uint64(s.Count*keysEach/maxKeys + 1)
		for pass := range passes {
			from, to := math.MaxUint64/passes*pass, math.MaxUint64/passes*(pass+1)
			if pass == passes-1 {
				to = math.MaxUint64
			}
			keys, err := s.keys(from, to)
			if err != nil {
				yield(Pair{}, err)
				return
			}
			if !c.all(keys) {
				return
			}
		}
	}
}

// keys returns the keys above from, up to to, sorted.
func (s Source) keys(from, to uint64) ([]key, error) {
	var out []key
	for r, err := range s.Scan {
		if err != nil {
			return nil, err
		}
		for _, h := range keysOf(featuresOf(s.Entity, r)) {
			if h > from && h <= to {
				out = append(out, key{h, r.ID})
			}
		}
	}
	slices.SortFunc(out, func(a, b key) int { return cmp.Or(cmp.Compare(a.hash, b.hash), slices.Compare(a.id[:], b.id[:])) })
	return out, nil
}

// A comparison is a Scan that runs.
type comparison struct {
	Source
	yield  func(Pair, error) bool
	common map[uint64]bool // keys that too many records have
}

// all compares the records of each key, and reports whether to go on.
func (c *comparison) all(keys []key) bool {
	for len(keys) > 0 {
		n := 1
		for n < len(keys) && keys[n].hash == keys[0].hash {
			n++
		}
		switch {
		case n > maxBlock:
			c.common[keys[0].hash] = true
		case n > 1 && !c.block(keys[:n]):
			return false
		}
		keys = keys[n:]
	}
	return true
}

// block compares the records of one key, but for pairs that an earlier key has brought.
func (c *comparison) block(keys []key) bool {
	records, all := make([]*crm.Record, len(keys)), make([]features, len(keys))
	for i, k := range keys {
		r, err := c.Record(c.Entity.ID, k.id)
		if err != nil {
			c.yield(Pair{}, err)
			return false
		}
		records[i], all[i] = r, featuresOf(c.Entity, r)
	}
	for i := range keys {
		for j := range i {
			l := compare(c.Entity, all[j], all[i])
			if l.Score < Likely || c.first(keysOf(all[j]), keysOf(all[i])) != keys[0].hash {
				continue
			}
			parted, err := c.parted(keys[j].id, keys[i].id)
			if err != nil {
				c.yield(Pair{}, err)
				return false
			}
			if !parted && !c.yield(Pair{records[j], records[i], l}, nil) {
				return false
			}
		}
	}
	return true
}

// first returns the key by which two records are compared first.
func (c *comparison) first(a, b []uint64) uint64 {
	least := uint64(math.MaxUint64)
	for _, h := range a {
		if h < least && !c.common[h] && slices.Contains(b, h) {
			least = h
		}
	}
	return least
}

// parted reports whether the two were merged and a person has undone it, or has said that
// they are not the same.
func (s Source) parted(a, b crm.RecordID) (bool, error) {
	if s.Distinction != nil {
		d, err := s.Record(s.Distinction.ID, DistinctionID(a, b))
		if err != nil || d != nil && !d.Deleted {
			return d != nil, err
		}
	}
	for _, ids := range [][2]crm.RecordID{{a, b}, {b, a}} {
		m, err := s.Record(crm.EntityMerge, crm.MergeID(s.Entity.ID, ids[0]))
		if err != nil {
			return false, err
		}
		if m != nil && m.Value(crm.MergeInto).Str() == ids[1].String() {
			return true, nil
		}
	}
	return false, nil
}

// keysOf returns what a record meets others by.
func keysOf(x features) []uint64 {
	var out []uint64
	add := func(kind byte, parts ...string) {
		h := fnv.New64a()
		h.Write([]byte{kind})
		for _, s := range parts {
			if s == "" {
				return
			}
			h.Write(append([]byte(s), 0))
		}
		if sum := h.Sum64(); !slices.Contains(out, sum) {
			out = append(out, sum)
		}
	}
	for kind, list := range [][]string{x.emails, x.phones, x.numbers, x.addresses} {
		for _, s := range list {
			add(byte(kind), s)
		}
	}
	add('n', x.name)
	add('c', x.name, x.parent)
	return out
}
