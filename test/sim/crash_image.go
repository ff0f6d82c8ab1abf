package sim

import (
	"bytes"
	"math/rand/v2"
)

// Disk and bbolt layout.
const (
	sectorSize = 512 // unit of atomic disk writes, in bytes
	metaPages  = 2   // bbolt meta pages at the start of the file
)

// A crashImage is the contents of a file after a power loss during a commit.
type crashImage struct {
	Bytes              []byte
	DataSectorsWritten int  // data sectors that reached the disk
	DataSectorsTotal   int  // data sectors in the whole commit
	MetaWritten        bool // part of a meta page reached the disk
}

// simulateCrash returns a possible file image after a power loss during a bbolt commit. synced is the
// file's contents before the commit, and written is its contents after the commit.
//
// bbolt writes the data pages, syncs, writes one meta page, and syncs again. Before the first sync, any
// subset of the data sectors may be on disk, but none of the meta page. After it, all data and any subset
// of the meta sectors are on disk. A torn meta page fails its checksum, so bbolt uses the other one. The
// file is grown and synced before any page is written.
func simulateCrash(synced, written []byte, pageSize int, rng *rand.Rand) crashImage {
	// The number of sectors depends on bbolt's page placement, which depends on map order. Use a separate
	// generator so that later draws stay deterministic.
	r := rand.New(rand.NewPCG(rng.Uint64(), 0))
	img := crashImage{Bytes: make([]byte, max(len(synced), len(written)))}
	copy(img.Bytes, synced)
	data, meta := changedSectors(img.Bytes, written, pageSize)
	img.DataSectorsTotal = len(data)
	if r.IntN(2) == 0 {
		img.DataSectorsWritten = img.write(written, randomSubset(r, data))
		return img
	}
	img.DataSectorsWritten = img.write(written, data)
	img.MetaWritten = img.write(written, randomSubset(r, meta)) > 0
	return img
}

// tearAppend returns a possible image of a write-ahead log segment after a power loss during a commit. Any
// subset of the changed sectors may be on disk.
func tearAppend(synced, written []byte, rng *rand.Rand) []byte {
	img := crashImage{Bytes: make([]byte, len(written))}
	copy(img.Bytes, synced)
	sectors, _ := changedSectors(img.Bytes, written, 0)
	img.write(written, randomSubset(rand.New(rand.NewPCG(rng.Uint64(), 0)), sectors))
	return img.Bytes
}

func (img *crashImage) write(from []byte, sectors []int) int {
	for _, s := range sectors {
		copy(img.Bytes[s*sectorSize:], from[s*sectorSize:min(len(from), (s+1)*sectorSize)])
	}
	return len(sectors)
}

// changedSectors returns the numbers of the sectors that differ, split into those of bbolt's data pages
// and those of its meta pages.
func changedSectors(old, current []byte, pageSize int) (data, meta []int) {
	for s := 0; s*sectorSize < len(current); s++ {
		from, to := s*sectorSize, min(len(current), (s+1)*sectorSize)
		switch {
		case bytes.Equal(old[from:to], current[from:to]):
		case from < metaPages*pageSize:
			meta = append(meta, s)
		default:
			data = append(data, s)
		}
	}
	return data, meta
}

// randomSubset returns a random subset of list: none, all, or each element with probability 1/2.
func randomSubset(r *rand.Rand, list []int) []int {
	switch r.IntN(4) {
	case 0:
		return nil
	case 1:
		return list
	}
	var out []int
	for _, s := range list {
		if r.IntN(2) == 0 {
			out = append(out, s)
		}
	}
	return out
}

// flipBit flips the same random bit in every occurrence of needle in file and returns the number of
// occurrences. All are changed because bbolt leaves old copies in free pages, and the live one cannot be
// identified.
func flipBit(file, needle []byte, r *rand.Rand) int { return flipBitNear(file, needle, 0, r) }

// flipBitNear is like flipBit, but the bit may also be in the given number of bytes before needle.
func flipBitNear(file, needle []byte, before int, r *rand.Rand) int {
	if len(needle) == 0 {
		return 0
	}
	at, bit := r.IntN(before+len(needle))-before, byte(1)<<r.IntN(8)
	n := 0
	for from := 0; ; n++ {
		i := bytes.Index(file[from:], needle)
		if i < 0 {
			return n
		}
		file[from+i+at] ^= bit
		from += i + len(needle)
	}
}
