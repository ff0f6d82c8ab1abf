package sim

import (
	"encoding/binary"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// An rngSet holds the random number generators of a run. It has an independent generator for each purpose
// (a "concern"), such as the delays of one link or the torn sectors of one disk.
type rngSet struct {
	seed      uint64
	byConcern map[string]*rand.Rand
}

func newRNGSet(seed uint64) *rngSet { return &rngSet{seed: seed, byConcern: map[string]*rand.Rand{}} }

// For returns the generator of a concern, creating it on first use.
func (s *rngSet) For(concern string) *rand.Rand {
	r := s.byConcern[concern]
	if r == nil {
		h := fnv.New64a()
		h.Write([]byte(concern))
		r = rand.New(rand.NewPCG(s.seed, h.Sum64()))
		s.byConcern[concern] = r
	}
	return r
}

// randomUpTo returns a duration in [0, maxDuration].
func randomUpTo(r *rand.Rand, maxDuration time.Duration) time.Duration {
	if maxDuration <= 0 {
		return 0
	}
	return time.Duration(r.Int64N(int64(maxDuration) + 1))
}

// randomBetween returns a duration in [minDuration, maxDuration].
func randomBetween(r *rand.Rand, minDuration, maxDuration time.Duration) time.Duration {
	return minDuration + randomUpTo(r, maxDuration-minDuration)
}

// pick returns a random element of list, which must not be empty.
func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// A byteSource adapts a generator to io.Reader, for example to generate record IDs.
type byteSource struct{ r *rand.Rand }

// Read fills p.
func (s byteSource) Read(p []byte) (int, error) {
	var word [8]byte
	for i := 0; i < len(p); i += len(word) {
		binary.LittleEndian.PutUint64(word[:], s.r.Uint64())
		copy(p[i:], word[:])
	}
	return len(p), nil
}
