package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// CodeQuarantined is the error code of a master that refuses to start because it earlier found its files
// corrupt or diverged from the other masters'.
const CodeQuarantined crm.Code = "quarantined"

// handoverTimeout limits how long a stopping master tries to transfer leadership.
const handoverTimeout = 2 * time.Second

// NeedsQuarantine reports whether a fatal error means that the master's files must not be used again.
func NeedsQuarantine(err error) bool {
	return errors.Is(err, raftlog.ErrUntrusted) || crm.CodeOf(err) == crm.CodeCorrupt
}

// Quarantine takes this master out of service permanently because its files are corrupt or diverged. It
// writes the reason to the data directory, transfers leadership if it is the leader, and calls Fatal. The
// master then refuses to start, so it never stands for election with files that may be missing entries it
// acknowledged. Quarantine does not block, and may be called repeatedly and under a lock.
func (rn *Node) Quarantine(reason error) {
	rn.Fail(fmt.Errorf("%w: %w", raftlog.ErrUntrusted, reason))
}

// Fail reports a failure that must stop this master. It does not block, so it may be called under a lock.
func (rn *Node) Fail(err error) {
	writeMarker := NeedsQuarantine(err) && rn.quarantined.CompareAndSwap(false, true)
	stop := rn.stopped.CompareAndSwap(false, true)
	if !writeMarker && !stop {
		return
	}
	rn.cfg.Logger.Error("master is stopping after a fatal error; its files are kept", "error", err, "advice", rn.recoveryAdvice(err))
	if !rn.trackCall() {
		rn.handleFatal(err, writeMarker, stop)
		return
	}
	go func() {
		defer rn.activeCalls.Done()
		rn.handleFatal(err, writeMarker, stop)
	}()
}

func (rn *Node) recoveryAdvice(err error) string {
	switch {
	case NeedsQuarantine(err):
		return rn.quarantineAdvice()
	case crm.CodeOf(err) == crm.CodeRemoved:
		return "do not restart this master"
	case crm.CodeOf(err) == crm.CodePoison:
		return "restart this master; an edit that crashes it twice is rejected"
	}
	return "fix the cause of the error, then restart this master"
}

// withAdvice adds recovery instructions to a startup error caused by corrupt or diverged files.
func (rn *Node) withAdvice(err error) error {
	if !errors.Is(err, raftlog.ErrUntrusted) {
		return err
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "start master", Item: rn.cfg.Dir, Message: fmt.Sprintf("%v; %s", err, rn.quarantineAdvice()), Err: err}
}

func (rn *Node) quarantineAdvice() string {
	return fmt.Sprintf("keep %s for diagnosis, run `tradepost node remove %s` on another master, "+
		"and join a new master with an empty data directory; if there is no other master, restore a backup",
		rn.cfg.Dir, rn.cfg.ID)
}

// handleFatal does the blocking work of Fail: it writes the quarantine marker, transfers leadership and
// calls Fatal.
func (rn *Node) handleFatal(err error, writeMarker, stop bool) {
	if writeMarker {
		if rn.cfg.Observe.Quarantined != nil {
			rn.cfg.Observe.Quarantined(err)
		}
		if werr := writeQuarantine(rn.cfg.Dir, rn.cfg.Now(), err); werr != nil {
			rn.cfg.Logger.Error("failed to write the quarantine marker; do not restart this master", "error", werr)
		}
	}
	if !stop {
		return
	}
	rn.tryTransferLeadership()
	if rn.cfg.Fatal != nil {
		rn.cfg.Fatal(err)
	}
}

// tryTransferLeadership tries to transfer leadership if this master is the leader. That fails if Raft's
// main loop is blocked on the disk; the other masters then elect a leader once the process exits.
func (rn *Node) tryTransferLeadership() {
	select {
	case <-rn.opened:
	default:
		return
	}
	if _, _, self := rn.Leader(); !self {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if err := rn.TransferLeadership(ctx, ""); err != nil {
		rn.cfg.Logger.Warn("failed to transfer leadership", "error", err)
	}
}

func quarantinePath(dir string) string { return filepath.Join(dir, "quarantined") }

// writeQuarantine durably records why the files in dir must not be used.
func writeQuarantine(dir string, at time.Time, reason error) error {
	f, err := os.OpenFile(quarantinePath(dir), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return nil // keep the first reason
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%s\n%v\n", at.UTC().Format(time.RFC3339), reason)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// checkQuarantine returns an error if the data directory is quarantined.
func (rn *Node) checkQuarantine() error {
	b, err := os.ReadFile(quarantinePath(rn.cfg.Dir))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	at, reason, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	message := fmt.Sprintf("this master was quarantined at %s: %s; %s", at, reason, rn.quarantineAdvice())
	return &crm.Error{Code: CodeQuarantined, Op: "start master", Item: rn.cfg.Dir, Message: message}
}

// CheckCorruption returns err, which comes from a database read. If err reports corruption, it quarantines
// this master, as a scrub finding does.
func (rn *Node) CheckCorruption(err error) error {
	if e, ok := errors.AsType[*crm.Error](err); ok && e.Code == crm.CodeCorrupt && e.Item == rn.DB().Path() {
		rn.Quarantine(err)
	}
	return err
}

// Stopped reports whether Config.Fatal has been called or is about to be.
func (rn *Node) Stopped() bool { return rn.stopped.Load() }
