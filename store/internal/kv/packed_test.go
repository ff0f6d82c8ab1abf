package kv

import (
	"fmt"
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
