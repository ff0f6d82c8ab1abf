package sample

import (
	"math/rand/v2"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// sharedStream is the random stream of the records that all sites share. Further
// shared streams count down from it; account i uses stream i.
const sharedStream = 1<<64 - 1

// idEpoch is the timestamp in the IDs of sharedStream. Stream i is i+1
// milliseconds later, so the IDs of one account are adjacent in the store.
var idEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A random is one deterministic stream of random choices and record IDs.
type random struct {
	rand   *rand.Rand
	idTime time.Time
}

func newRandom(seed, stream uint64) *random {
	return &random{rand: rand.New(rand.NewPCG(seed, stream)), idTime: idEpoch.Add(time.Duration(stream+1) * time.Millisecond)}
}

func (r *random) newID() crm.RecordID { return crm.NewRecordID(r.idTime, r) }

// Read fills p from the stream. It never fails.
func (r *random) Read(p []byte) (int, error) {
	for i := 0; i < len(p); i += 8 {
		n := r.rand.Uint64()
		for j := i; j < min(i+8, len(p)); j++ {
			p[j] = byte(n)
			n >>= 8
		}
	}
	return len(p), nil
}

// between returns a number from lo to hi, inclusive.
func (r *random) between(lo, hi int) int { return lo + r.rand.IntN(hi-lo+1) }

// chance returns true with the given probability.
func (r *random) chance(percent int) bool { return r.rand.IntN(100) < percent }

func pick[T any](r *random, list []T) T { return list[r.rand.IntN(len(list))] }

// digits replaces each # in pattern with a random digit. The first is never 0.
func (r *random) digits(pattern string) string {
	b := []byte(pattern)
	low := 1
	for i, c := range b {
		if c == '#' {
			b[i] = byte('0' + r.between(low, 9))
			low = 0
		}
	}
	return string(b)
}
