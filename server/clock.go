package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	codeClockWrong crm.Code = "clock_wrong"

	// timesyncFile is touched by systemd-timesyncd after each NTP synchronization.
	timesyncFile = "/run/systemd/timesync/synchronized"
	// clockSaveInterval is how often the time is saved while records change. The leader's leases change one every 3 hours.
	clockSaveInterval = 10 * time.Second
	// idleClockSaveInterval is how often it is saved otherwise, so that idle days do not count as downtime.
	idleClockSaveInterval = 6 * time.Hour

	// A replica that doubts its time asks a master, and repeats that after a failure or an answer.
	clockCheckInterval = 2 * time.Second
	timeRetryDelay     = 30 * time.Second
	timeAnsweredDelay  = 10 * time.Minute
)

// A clockKeeper saves the node's clock and reports when the system clock is wrong.
type clockKeeper struct{ node *Node }

// open replaces the system clock in the node's environment with the node's clock.
func (k clockKeeper) open() error {
	n := k.node
	if n.env.Hosted { // an organization is closed for long periods, and its users cannot correct the host's clock
		system := n.env.Now
		n.clock = nodeclock.New(nodeclock.State{}, func() time.Time { return system().Round(0) }, nil)
		return nil
	}
	var saved nodeclock.State
	b, err := os.ReadFile(n.settings.Path(datadir.ClockFile))
	if err == nil {
		err = json.Unmarshal(b, &saved)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			n.log().Warn("ignoring the saved time", "file", datadir.ClockFile, "error", err)
		}
		ca, err := auth.LoadCACert(n.settings.Dir)
		if err != nil {
			return err
		}
		cert, err := auth.LoadNodeCert(n.settings.Dir, ca)
		if err != nil {
			return err
		}
		saved = nodeclock.State{Floor: cert.Cert.NotBefore.Add(crm.MaxClockError)} // certificates are backdated
	}
	n.clock = nodeclock.New(saved, n.env.Now, n.env.Monotonic)
	n.env.Now = n.clock.Now
	n.problems.add(k.problem)
	return nil
}

// observeUpstream ignores a time at which the upstream would have refused this node's certificate. A relay could otherwise
// move the estimate so far ahead that the node cannot connect again.
func (k clockKeeper) observeUpstream(offset, rtt time.Duration) (changed bool) {
	n := k.node
	return n.clock.Now().Add(offset).Before(n.cert.ExpiresAt()) && n.clock.Observe(offset, rtt)
}

// followMasters sets a replica's time to a master's whenever it is in doubt, until ctx ends.
func (k clockKeeper) followMasters(ctx context.Context) error {
	n := k.node
	var askAt time.Time
	for n.env.Monotonic != nil && concurrency.Sleep(ctx, clockCheckInterval) {
		if !k.inDoubt() {
			askAt = time.Time{}
		} else if !time.Now().Before(askAt) {
			askAt = time.Now().Add(k.askMaster(ctx))
		}
	}
	return nil
}

func (k clockKeeper) inDoubt() bool {
	s, r := k.node.clock.State(), k.node.replica.Status()
	if !r.Connected { // perhaps because of the time
		return s.Estimated()
	}
	return r.ClockOffset.Abs() > crm.MaxClockError || s.Uncertain()
}

func (k clockKeeper) askMaster(ctx context.Context) (repeatAfter time.Duration) {
	t, err := k.node.renewer.MasterTime(ctx)
	if err != nil {
		k.node.log().Debug("failed to get the time from a master", "error", err)
		return timeRetryDelay
	}
	if !t.IsZero() {
		k.node.clock.Set(t)
	}
	return timeAnsweredDelay
}

// Run saves the time until ctx ends. It returns [ErrRestart] after the time went back to or from an estimate: an estimate
// has no monotonic reading, so periodic tasks would wait until the old time comes again.
func (k clockKeeper) Run(ctx context.Context) error {
	n := k.node
	if n.env.Hosted {
		return nil
	}
	var backdated time.Duration
	flush := func() {
		backdated = k.backdateEdits(backdated)
		k.save()
		if n.lease != nil && n.clock.State().Overridden { // its file also has the time
			n.lease.refresh()
		}
	}
	defer flush()
	var saved nodeclock.State
	var savedChanges uint64
	var needsRestart bool
	for ok := true; ok; ok = k.wait(ctx, flush) {
		if info, err := os.Stat(timesyncFile); err == nil && n.env.Monotonic != nil {
			n.clock.Corroborate(info.ModTime())
		}
		backdated = k.backdateEdits(backdated)
		s, changes := n.clock.State(), k.changeCount()
		switched := s.Estimated() != saved.Estimated()
		if switched && s.Estimated() {
			n.log().Warn("the system clock appears to be wrong; using an estimate", "system", s.System, "estimate", s.Time)
		} else if switched {
			n.log().Info("using the system clock again")
		}
		needsRestart = needsRestart || (saved.Estimated() || s.Estimated()) && s.SetBack != saved.SetBack
		changed := switched || changes != savedChanges || s.SetBack != saved.SetBack || s.Overridden != saved.Overridden
		if changed || s.Time.Round(0).Sub(saved.Time).Abs() >= idleClockSaveInterval {
			saved, savedChanges = s, changes
			k.save()
		}
		if needsRestart && k.canRestart(ctx) {
			n.log().Info("node restarting, because its time was ahead")
			n.commands.restarting.Store(true)
			return ErrRestart
		}
	}
	return nil
}

// wait returns true after clockSaveInterval, or false when ctx ends. Meanwhile it calls onAdjusted after each adjustment.
func (k clockKeeper) wait(ctx context.Context, onAdjusted func()) bool {
	for due := time.After(clockSaveInterval); ; {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-k.node.clock.Adjusted():
			onAdjusted()
		}
	}
}

// canRestart is false at an offline replica, whose keys a restart could lock.
func (k clockKeeper) canRestart(ctx context.Context) bool {
	n := k.node
	return n.env.Restartable != nil && (n.replica == nil || n.replica.Status().Connected) && n.env.Restartable(ctx) == nil
}

// backdateEdits applies the part of [nodeclock.State.SetBack] that exceeds applied to a replica's pending edits. It returns
// the total that has been applied.
func (k clockKeeper) backdateEdits(applied time.Duration) time.Duration {
	total := k.node.clock.State().SetBack
	if total == applied || k.node.replica == nil {
		return total
	}
	if err := k.node.replica.BackdateEdits(total - applied); err != nil {
		k.node.log().Warn("failed to correct the times of pending edits; will retry", "error", err)
		return applied
	}
	return total
}

// changeCount returns a number that grows with every edit that the node makes or receives.
func (k clockKeeper) changeCount() uint64 {
	if k.node.master != nil {
		return uint64(k.node.master.Status().Revision)
	}
	s := k.node.replica.Status()
	return uint64(s.Cursor) + uint64(s.Seq)
}

func (k clockKeeper) save() {
	b, err := json.Marshal(k.node.clock.State())
	if err == nil {
		err = atomicfile.Write(k.node.settings.Path(datadir.ClockFile), append(b, '\n'), 0o600)
	}
	if err != nil {
		k.node.log().Warn("failed to save the time", "error", err)
	}
}

func (k clockKeeper) problem() *api.NodeProblem {
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	s := k.node.clock.State()
	system := format(s.System)
	if s.Estimated() {
		return &api.NodeProblem{
			Code:    codeClockWrong,
			Message: fmt.Sprintf("the system clock shows %s, which appears to be wrong, so the node uses %s", system, format(s.Time)),
			Remedy:  "Correct the system clock. If it is right, confirm it in the web app.",
			Params:  map[string]string{"system": system, "estimate": format(s.Time), "uncertain": strconv.FormatBool(s.Uncertain())},
		}
	}
	if k.node.replica == nil {
		return nil
	}
	r := k.node.replica.Status()
	if !r.Connected || r.ClockOffset.Abs() <= crm.MaxClockError {
		return nil
	}
	upstream := format(s.Time.Add(r.ClockOffset))
	return &api.NodeProblem{
		Code:    codeClockWrong,
		Message: fmt.Sprintf("the system clock shows %s, but the clock of the upstream node shows %s", system, upstream),
		Remedy:  "Correct the clock that is wrong.",
		Params:  map[string]string{"system": system, "upstream": upstream},
	}
}
