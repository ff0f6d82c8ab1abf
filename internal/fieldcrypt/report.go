package fieldcrypt

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Report counts encrypted values by whether a ring decrypts them. The zero Report is empty.
type Report struct {
	Decrypted    int
	Orphaned     int            // of the decrypted values, those under an orphaned root
	Missing      map[RootID]int // values by the root that the ring lacks
	Corrupt      int            // values that fail authentication
	FirstCorrupt string         // record and field of one of them, as "entity:id field"
}

// Add decrypts a record's value of field f with ring, and counts the result. It ignores two kinds of value
// that are about to be replaced: those of erased records, and those that a replica cannot decrypt because the
// record has just moved from another territory.
func (r *Report) Add(ring *Ring, e *crm.Entity, f *crm.Field, rec *crm.Record) {
	v := rec.Value(f.ID)
	if v.IsNull() {
		return
	}
	envelope, err := ParseEnvelope(v)
	if err == nil {
		_, err = ring.Decrypt(e.ID, f.ID, v)
	}
	root := ring.Root(envelope.Root)
	switch {
	case err == nil:
		if r.Decrypted++; root.Orphaned {
			r.Orphaned++
		}
	case crm.CodeOf(err) == CodeDecryptionFailed:
		if r.Corrupt++; r.Corrupt == 1 {
			r.FirstCorrupt = crm.SubjectRef(e, rec.ID) + " " + f.Name
		}
	case crm.CodeOf(err) == CodeNoKeys && (root == nil || root.Dropped() || root.Orphaned):
		if r.Missing == nil {
			r.Missing = map[RootID]int{}
		}
		r.Missing[envelope.Root]++
	}
}

// Unreadable returns the number of values that the ring did not decrypt.
func (r Report) Unreadable() int {
	n := r.Corrupt
	for _, values := range r.Missing {
		n += values
	}
	return n
}

// MissingKeys describes each missing root, as in "key 1a2b3c4d (encrypted values: 12)", ordered by ID.
func (r Report) MissingKeys() (out []string) {
	for _, id := range slices.Sorted(maps.Keys(r.Missing)) {
		out = append(out, fmt.Sprintf("key %s (encrypted values: %d)", id, r.Missing[id]))
	}
	return out
}
