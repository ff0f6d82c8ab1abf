package raftnode

import (
	"fmt"
	"time"
)

// A watchdog ends the process when the disk stalls. Returning an error instead would be unsafe: the stalled
// write could still complete after Raft has written other entries at the same indexes. Waiting is no better,
// because heartbeats continue and no other master would replace a leader that cannot write.
type watchdog struct {
	timeout time.Duration
	fatal   func(error)
}

// watch starts a timer for an operation. The caller must call done when the operation returns, even if it
// fails.
func (w *watchdog) watch(op string) (done func()) {
	t := time.AfterFunc(w.timeout, func() {
		w.fatal(fmt.Errorf("%s has taken %v: the disk has stalled", op, w.timeout))
	})
	return func() { t.Stop() }
}
