package kv

// BeginDirect starts a writable transaction that commits to bbolt even if the file has a write-ahead log, which it first
// moves into the file. That suits a commit of many megabytes: the log would write it twice, and readers would have to
// sort it in memory. No checkpoint runs during the transaction.
func (f *File) BeginDirect() (*Tx, error) { return f.begin(true, true) }

// openDirect begins the bbolt transaction of BeginDirect, and gives it the log's next commit number.
func (w *wal) openDirect(t *Tx) (err error) {
	if t.bolt, err = w.f.beginBolt(true); err != nil {
		return err
	}
	s := w.current.Load()
	t.id = s.commit + 1
	w.current.Store(&snapshot{commit: s.commit, directID: t.bolt.ID(), epoch: s.epoch + 1})
	return nil
}

// endDirect runs after the bbolt transaction of BeginDirect has ended. Even a failed commit can be visible.
func (w *wal) endDirect() {
	s := w.current.Load()
	next := &snapshot{commit: s.commit, epoch: s.epoch + 1}
	if w.f.commitVisible(s.directID) {
		next.commit++
	}
	w.current.Store(next)
}

// commitAt returns the number of the last commit that a transaction sees, given the ID of its bbolt transaction.
func (s *snapshot) commitAt(boltID int) int {
	if s.directID != 0 && boltID == s.directID {
		return s.commit + 1
	}
	return s.commit
}

// bypassesLog reports whether t comes from BeginDirect in a file with a write-ahead log.
func (t *Tx) bypassesLog() bool { return t.f.wal != nil && t.snapshot == nil }
