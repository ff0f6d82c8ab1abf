package master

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

// errDiverged reports that this master's state differs from the other masters'.
var errDiverged = fmt.Errorf("%w: diverged", raftlog.ErrUntrusted)

// handoverTimeout limits how long a stopping master tries to transfer leadership.
const handoverTimeout = 2 * time.Second

func needsQuarantine(err error) bool {
	return errors.Is(err, raftlog.ErrUntrusted) || crm.CodeOf(err) == crm.CodeCorrupt
}

// quarantine takes this master out of service permanently because its files are corrupt or diverged. It
// writes the reason to the data directory, transfers leadership if it is the leader, and calls Fatal. The
// master then refuses to start, so it never stands for election with files that may be missing entries it
// acknowledged. quarantine does not block, and may be called repeatedly and under a lock.
func (l *raftNode) quarantine(reason error) {
	l.fatal(fmt.Errorf("%w: %w", raftlog.ErrUntrusted, reason))
}

// fatal reports a failure that must stop this master. It does not block, so it may be called under a lock.
func (l *raftNode) fatal(err error) {
	writeMarker := needsQuarantine(err) && l.quarantined.CompareAndSwap(false, true)
	stop := l.stopped.CompareAndSwap(false, true)
	if !writeMarker && !stop {
		return
	}
	l.cfg.Logger.Error("master is stopping after a fatal error; its files are kept", "error", err, "advice", l.recoveryAdvice(err))
	if !l.trackCall() {
		l.handleFatal(err, writeMarker, stop)
		return
	}
	go func() {
		defer l.activeCalls.Done()
		l.handleFatal(err, writeMarker, stop)
	}()
}

func (l *raftNode) recoveryAdvice(err error) string {
	switch {
	case needsQuarantine(err):
		return l.quarantineAdvice()
	case crm.CodeOf(err) == crm.CodeRemoved:
		return "do not restart this master"
	case crm.CodeOf(err) == crm.CodePoison:
		return "restart this master; an edit that crashes it twice is rejected"
	}
	return "fix the cause of the error, then restart this master"
}

// withAdvice adds recovery instructions to a startup error caused by corrupt or diverged files.
func (l *raftNode) withAdvice(err error) error {
	if !errors.Is(err, raftlog.ErrUntrusted) {
		return err
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "start master", Item: l.cfg.Dir, Message: fmt.Sprintf("%v; %s", err, l.quarantineAdvice()), Err: err}
}

func (l *raftNode) quarantineAdvice() string {
	return fmt.Sprintf("keep %s for diagnosis, run `tradepost operator raft remove-peer %s` on another master, "+
		"and join a new master with an empty data directory; if there is no other master, restore a backup",
		l.cfg.Dir, l.cfg.ID)
}

// handleFatal does the blocking work of fatal: it writes the quarantine marker, transfers leadership and
// calls Fatal.
func (l *raftNode) handleFatal(err error, writeMarker, stop bool) {
	if writeMarker {
		if l.cfg.Observe.Quarantined != nil {
			l.cfg.Observe.Quarantined(err)
		}
		if werr := writeQuarantine(l.cfg.Dir, l.cfg.Now(), err); werr != nil {
			l.cfg.Logger.Error("failed to write the quarantine marker; do not restart this master", "error", werr)
		}
	}
	if !stop {
		return
	}
	l.tryTransferLeadership()
	if l.cfg.Fatal != nil {
		l.cfg.Fatal(err)
	}
}

// tryTransferLeadership tries to transfer leadership if this master is the leader. That fails if Raft's
// main loop is blocked on the disk; the other masters then elect a leader once the process exits.
func (l *raftNode) tryTransferLeadership() {
	select {
	case <-l.opened:
	default:
		return
	}
	if _, _, self := l.leader(); !self {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if err := l.transferLeadership(ctx, ""); err != nil {
		l.cfg.Logger.Warn("failed to transfer leadership", "error", err)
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
func (l *raftNode) checkQuarantine() error {
	b, err := os.ReadFile(quarantinePath(l.cfg.Dir))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	at, reason, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	message := fmt.Sprintf("this master was quarantined at %s: %s; %s", at, reason, l.quarantineAdvice())
	return &crm.Error{Code: CodeQuarantined, Op: "start master", Item: l.cfg.Dir, Message: message}
}
