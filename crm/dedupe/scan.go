package dedupe

import (
	"cmp"
	"context"
	"hash/fnv"
	"iter"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Pair is two possible duplicates. A is the older record.
type Pair struct {
	A, B *crm.Record
	Similarity
}

// A Source provides all records of an entity.
type Source struct {
	Entity *crm.Entity
	Count  int                           // approximate number of records
	Scan   iter.Seq2[*crm.Record, error] // live records; may be iterated several times
	Record func(crm.EntityID, crm.RecordID) (*crm.Record, error)

	DismissalEntity *crm.Entity // entity of dismissed duplicates, or nil
}

// DismissalID returns the ID of the record that marks a and b as not duplicates.
func DismissalID(a, b crm.RecordID) crm.RecordID {
	if slices.Compare(a[:], b[:]) > 0 {
		a, b = b, a
	}
	return a.Derive("is not " + b.String())
}

const (
	// maxKeys is the approximate number of 24-byte keys that Scan holds in memory. With more keys, it makes
	// several passes over the records.
	maxKeys = 1 << 20
	// keysPerRecord is the estimated number of keys per record.
	keysPerRecord = 4
	// maxRecordsPerKey limits how many records with the same key are compared pairwise. A key that more
	// records share is ignored.
	maxRecordsPerKey = 30
)

// A blockingKey pairs a record with the hash of one of its normalized values, such as its email address.
// Only records that share a hash are compared, a technique known as blocking.
type blockingKey struct {
	hash uint64
	id   crm.RecordID
}

// Scan yields each pair of likely duplicates once, in no particular order. It compares only records that
// share a name, email, phone number, registration number or address, so it takes linear time instead of
// quadratic. It skips pairs that a user has unmerged or dismissed. It stops reading records when ctx is canceled.
func Scan(ctx context.Context, s Source) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		c := pairScanner{Source: s, yield: yield, overusedKeys: map[uint64]bool{}}
		passes := uint64(s.Count*keysPerRecord/maxKeys + 1)
		for pass := range passes {
			from, to := math.MaxUint64/passes*pass, math.MaxUint64/passes*(pass+1)
			if pass == passes-1 {
				to = math.MaxUint64
			}
			keys, err := s.keys(ctx, from, to)
			if err != nil {
				yield(Pair{}, err)
				return
			}
			if !c.compareAll(keys) {
				return
			}
		}
	}
}

// keys returns the sorted keys whose hash is in (from, to].
func (s Source) keys(ctx context.Context, from, to uint64) ([]blockingKey, error) {
	var out []blockingKey
	for r, err := range s.Scan {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, h := range keysOf(featuresOf(s.Entity, r)) {
			if h > from && h <= to {
				out = append(out, blockingKey{h, r.ID})
			}
		}
	}
	slices.SortFunc(out, func(a, b blockingKey) int {
		return cmp.Or(cmp.Compare(a.hash, b.hash), slices.Compare(a.id[:], b.id[:]))
	})
	return out, nil
}

// A pairScanner holds the state of one call to Scan.
type pairScanner struct {
	Source
	yield        func(Pair, error) bool
	overusedKeys map[uint64]bool // hashes shared by more than maxRecordsPerKey records
}

// compareAll compares the records within each run of equal hashes in the sorted keys. It reports whether
// the scan should continue.
func (c *pairScanner) compareAll(keys []blockingKey) bool {
	for len(keys) > 0 {
		n := 1
		for n < len(keys) && keys[n].hash == keys[0].hash {
			n++
		}
		switch {
		case n > maxRecordsPerKey:
			c.overusedKeys[keys[0].hash] = true
		case n > 1 && !c.compareBlock(keys[:n]):
			return false
		}
		keys = keys[n:]
	}
	return true
}

// compareBlock compares the records that share one key, skipping pairs already found under an earlier key.
func (c *pairScanner) compareBlock(keys []blockingKey) bool {
	records, feats := make([]*crm.Record, len(keys)), make([]features, len(keys))
	for i, k := range keys {
		r, err := c.Record(c.Entity.ID, k.id)
		if err != nil {
			c.yield(Pair{}, err)
			return false
		}
		records[i], feats[i] = r, featuresOf(c.Entity, r)
	}
	for i := range keys {
		for j := range i {
			sim := compare(c.Entity, feats[j], feats[i])
			if sim.Score < MinLikelyScore || c.firstSharedKey(keysOf(feats[j]), keysOf(feats[i])) != keys[0].hash {
				continue
			}
			dismissed, err := c.isDismissed(keys[j].id, keys[i].id)
			if err != nil {
				c.yield(Pair{}, err)
				return false
			}
			if !dismissed && !c.yield(Pair{records[j], records[i], sim}, nil) {
				return false
			}
		}
	}
	return true
}

// firstSharedKey returns the key under which two records are first compared.
func (c *pairScanner) firstSharedKey(a, b []uint64) uint64 {
	minHash := uint64(math.MaxUint64)
	for _, h := range a {
		if h < minHash && !c.overusedKeys[h] && slices.Contains(b, h) {
			minHash = h
		}
	}
	return minHash
}

// isDismissed reports whether a user has unmerged the two records or marked them as not duplicates.
func (s Source) isDismissed(a, b crm.RecordID) (bool, error) {
	if s.DismissalEntity != nil {
		d, err := s.Record(s.DismissalEntity.ID, DismissalID(a, b))
		if err != nil {
			return false, err
		}
		if d != nil && !d.Deleted { // its ID is predictable, so check what it is about
			dismissal := s.DismissalEntity.Row(d)
			if record := dismissal.Text(field.Record); dismissal.Text(field.Entity) == s.Entity.Name &&
				(record == a.String() || record == b.String()) {
				return true, nil
			}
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

// keysOf returns the hashes of the values by which a record is grouped for comparison. See blockingKey.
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
	var phones []string
	for _, p := range x.phones {
		phones = append(phones, PhoneSuffix(p))
	}
	for kind, list := range [][]string{x.emails, phones, x.registrationNumbers, x.addresses} {
		for _, s := range list {
			add(byte(kind), s)
		}
	}
	add('n', x.name)
	add('c', x.name, x.company)
	return out
}
