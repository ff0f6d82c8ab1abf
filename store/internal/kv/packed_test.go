package kv

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestPacked_AdjacentRowsShareAKey(t *testing.T) {
	f := openLogged(t, tempPath(t), Options{NoSync: true})
	const rounds, rowsPerRound = 10, 1000
	for round := range rounds {
		err := update(f, func(tx *Tx) (err error) {
			for i := 0; i < rowsPerRound && err == nil; i++ {
				err = tx.Table(packed).Put(fmt.Appendf(nil, "word%02d\x00%018d", i%20, round*rowsPerRound+i), []byte{1})
			}
			return err
		})
		if err != nil || f.Checkpoint() != nil {
			t.Fatal("cannot write the rows:", err)
		}
	}
	err := view(f, func(tx *Tx) error {
		blocks := tx.Table(packed).bolt
		if keys := blocks.Stats().KeyN; keys > rounds*rowsPerRound/15 {
			t.Errorf("%d rows take %d keys", rounds*rowsPerRound, keys)
		}
		return blocks.ForEach(func(k, block []byte) error { return CheckBlock(k, block, nil) })
	})
	if err != nil {
		t.Error(err)
	}
}

func TestCheckpoint_KeepsPagesFull(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for wantPercent, keyOf := range map[int]func(int) int{85: func(n int) int { return n }, 62: func(int) int { return random.Int() }} {
		f := openLogged(t, tempPath(t), Options{NoSync: true})
		for round := range 100 {
			must(t, update(f, func(tx *Tx) (err error) {
				for i := 0; i < 200 && err == nil; i++ {
					err = tx.Table(plain).Put(entryKey(keyOf(200*round+i)), make([]byte, 100))
				}
				return err
			}))
			must(t, f.Checkpoint())
		}
		must(t, view(f, func(tx *Tx) error {
			if s := tx.Table(plain).bolt.Stats(); 100*s.LeafInuse < wantPercent*s.LeafAlloc {
				t.Errorf("pages are %d%% full, want at least %d%%", 100*s.LeafInuse/s.LeafAlloc, wantPercent)
			}
			return nil
		}))
	}
}

func TestBlockMerger_ReusesItsMemory(t *testing.T) {
	var m blockMerger
	block := make([]byte, maxBlockBytes)
	transaction := func() {
		m.release()
		for range 1000 {
			m.store(block)
		}
	}
	if n := testing.AllocsPerRun(10, transaction); n > 0 {
		t.Errorf("%v allocations for the blocks of a transaction, want 0", n)
	}
}
