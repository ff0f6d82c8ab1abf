package audit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// actionExpired is that of the entry by which a log tells that its oldest entries were
// taken away; its rows are how many. So Verify knows them from those that somebody removed.
const actionExpired = "audit.expired"

// expire takes the oldest segments away while the log is longer than it may be. The caller
// holds l.flushing, and all is on the disk.
func (l *Log) expire() error {
	if l.cfg.Keep == 0 || !l.grown {
		return nil
	}
	l.grown = false // after a failure the next segment is soon enough
	firsts, err := segmentsOf(l.cfg.Dir)
	if err != nil {
		return err
	}
	var paths []string
	var sizes []int64
	total := int64(0)
	for _, first := range firsts {
		path := filepath.Join(l.cfg.Dir, segmentName(first))
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		paths, sizes, total = append(paths, path), append(sizes, info.Size()), total+info.Size()
	}
	gone := 0
	for ; gone < len(firsts)-1 && total > l.cfg.Keep; gone++ {
		total -= sizes[gone]
	}
	if gone == 0 {
		return nil
	}
	e := Entry{Time: l.cfg.Now(), Action: actionExpired, Rows: int(firsts[gone]), Reason: fmt.Sprintf("the log may take %d MB: its oldest entries were taken away", l.cfg.Keep>>20)}
	if _, err := l.append(&e); err != nil {
		return err
	}
	if err := l.flush(); err != nil { // before anything is missing
		return err
	}
	for _, path := range paths[:gone] {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
