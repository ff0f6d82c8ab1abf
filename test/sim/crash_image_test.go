package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// filesAroundCommit returns a bbolt file before and after one commit.
func filesAroundCommit(t *testing.T) (synced, written []byte, pageSize int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		t.Fatal(err)
	}
	fill := func(generation string) []byte {
		if err := db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("b"))
			for i := range 200 {
				if err == nil {
					err = b.Put(fmt.Appendf(nil, "key %d", i*7%200), bytes.Repeat([]byte(generation), 40))
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	fill("zero")
	synced = fill("one.")
	written = fill("two.")
	pageSize = db.Info().PageSize
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return synced, written, pageSize
}

// commitInImage opens an image and returns the label of the commit that it contains, such as "one.", or ""
// if the image is corrupt.
func commitInImage(t *testing.T, image []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "image.db")
	if err := os.WriteFile(path, image, 0o600); err != nil {
		t.Fatal(err)
	}
	valueCounts := map[string]int{}
	func() {
		defer func() {
			if recover() != nil {
				valueCounts[""]++
			}
		}()
		db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
		if err != nil {
			valueCounts[""]++
			return
		}
		defer db.Close()
		if err := db.View(func(tx *bolt.Tx) error {
			for err := range tx.Check() {
				return err
			}
			return tx.Bucket([]byte("b")).ForEach(func(_, v []byte) error { valueCounts[string(v[:4])]++; return nil })
		}); err != nil {
			valueCounts[""]++
		}
	}()
	for g, n := range valueCounts {
		if n == 200 {
			return g
		}
	}
	return ""
}

func TestCrash_ShowsOldOrNewCommit(t *testing.T) {
	synced, written, pageSize := filesAroundCommit(t)
	generationCounts := map[string]int{}
	torn := 0
	for seed := range uint64(60) {
		img := simulateCrash(synced, written, pageSize, rand.New(rand.NewPCG(seed, 0)))
		g := commitInImage(t, img.Bytes)
		generationCounts[g]++
		if g == "" {
			t.Fatalf("seed %d: crash image (%d of %d data sectors, meta %v) is corrupt", seed, img.DataSectorsWritten, img.DataSectorsTotal, img.MetaWritten)
		}
		if img.DataSectorsWritten > 0 && img.DataSectorsWritten < img.DataSectorsTotal {
			torn++
		}
	}
	if generationCounts["one."] == 0 || generationCounts["two."] == 0 || torn == 0 {
		t.Errorf("images show %v and %d are torn; want both commits and some torn", generationCounts, torn)
	}
}

// bbolt's page placement is nondeterministic, so it must not affect later random draws.
func TestCrash_DrawsDoNotDependOnCommitSize(t *testing.T) {
	synced, written, pageSize := filesAroundCommit(t)
	for seed := range uint64(60) {
		one, two := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 0))
		simulateCrash(synced, written, pageSize, one)
		simulateCrash(nil, written, pageSize, two)
		if one.Uint64() != two.Uint64() {
			t.Fatalf("seed %d: the next random value depends on the size of the commit", seed)
		}
	}
}

// A file that has the new meta page but lacks data pages is corrupt. This shows that the crash image tests
// can detect corruption.
func TestCrash_WrongWriteOrderCorruptsFile(t *testing.T) {
	synced, written, pageSize := filesAroundCommit(t)
	old := make([]byte, len(written))
	copy(old, synced)
	data, meta := changedSectors(old, written, pageSize)
	img := crashImage{Bytes: old}
	img.write(written, meta)
	img.write(written, data[:len(data)/2])
	if g := commitInImage(t, img.Bytes); g != "" {
		t.Errorf("file with the new meta page and half of the data: got commit %q, want a corrupt file", g)
	}
}

func TestFlip_FlipsSameBitInEachOccurrence(t *testing.T) {
	file := []byte("..needle....needle..")
	if n := flipBit(file, []byte("needle"), rand.New(rand.NewPCG(1, 2))); n != 2 {
		t.Fatalf("%d occurrences flipped, want 2", n)
	}
	a, b := file[2:8], file[12:18]
	if bytes.Equal(a, []byte("needle")) || !bytes.Equal(a, b) {
		t.Errorf("got %q and %q, want the same bit flipped in both", a, b)
	}
}
