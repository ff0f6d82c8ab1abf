package store

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestPacked_AdjacentRowsShareAKey(t *testing.T) {
	j := openJournalAt(t, filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true})
	const rounds, rowsPerRound = 10, 1000
	for round := range rounds {
		err := j.Update(func(tx *JournalTx) (err error) {
			for i := 0; i < rowsPerRound && err == nil; i++ {
				err = tx.put(bucketWords, fmt.Appendf(nil, "word%02d\x00%018d", i%20, round*rowsPerRound+i), inTitle)
			}
			return err
		})
		if err != nil || j.Checkpoint() != nil {
			t.Fatal("cannot write the rows:", err)
		}
	}
	err := j.View(func(tx *JournalTx) error {
		blocks := tx.topBucket(bucketWords).bolt
		if keys := blocks.Stats().KeyN; keys > rounds*rowsPerRound/15 {
			t.Errorf("%d rows take %d keys", rounds*rowsPerRound, keys)
		}
		return blocks.ForEach(func(k, block []byte) error { return checkBlock(k, block, nil) })
	})
	if err != nil {
		t.Error(err)
	}
}

func TestCheckBlock(t *testing.T) {
	const block = "\x01a\x01x\x01b\x01y"
	rule := bucketRuleOf(journalFile, bucketWords.topLevelName())
	if err := checkBlock([]byte("b"), []byte(block), rule); err != nil {
		t.Error(err)
	}
	for name, damaged := range map[string]string{
		"empty":          "",
		"truncated":      block[:7],
		"out of order":   "\x01c\x01x\x01b\x01y",
		"other last key": "\x01a\x01x\x01c\x01y",
		"invalid row":    "\x01a\x00\x01b\x01y",
	} {
		if checkBlock([]byte("b"), []byte(damaged), rule) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
