package audit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// actionExpired is the action of the entry that records a retention cleanup. Its Rows field is the total
// number of entries deleted so far, which lets Verify distinguish expiry from tampering.
const actionExpired = "audit.expired"

// expire deletes the oldest segments until the log is within its size limit. The caller must hold
// l.flushMu and must have flushed the log.
func (l *Log) expire() error {
	if l.cfg.MaxBytes == 0 || !l.segmentAdded {
		return nil
	}
	l.segmentAdded = false // cleared first, so that a failed cleanup is not retried until the next segment starts
	segmentStarts, err := listSegments(l.cfg.Dir)
	if err != nil {
		return err
	}
	var paths []string
	var sizes []int64
	total := int64(0)
	for _, first := range segmentStarts {
		path := filepath.Join(l.cfg.Dir, segmentName(first))
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		paths, sizes, total = append(paths, path), append(sizes, info.Size()), total+info.Size()
	}
	expiredCount := 0
	for ; expiredCount < len(segmentStarts)-1 && total > l.cfg.MaxBytes; expiredCount++ {
		if l.cfg.KeepUnsent && segmentStarts[expiredCount+1] > l.Sent() {
			break
		}
		total -= sizes[expiredCount]
	}
	if expiredCount == 0 {
		return nil
	}
	reason := fmt.Sprintf("the log is limited to %d MB: its oldest entries were deleted", l.cfg.MaxBytes>>20)
	e := Entry{Time: l.cfg.Now(), Action: actionExpired, Rows: int(segmentStarts[expiredCount]), Reason: reason}
	if _, err := l.append(&e); err != nil {
		return err
	}
	if err := l.flush(); err != nil { // record the deletion before performing it
		return err
	}
	for _, path := range paths[:expiredCount] {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
