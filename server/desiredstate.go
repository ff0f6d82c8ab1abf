package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// ErrRestart is returned by [Node.Run] when an admin or a corrected clock requires a restart. The caller should close the
// node and execute the binary again. The encrypted directory stays unlocked for the new process, so call
// [LockDisk] if none is started.
var ErrRestart = errors.New("restart requested")

const (
	// commandRetryInterval is the interval between attempts to execute a command.
	commandRetryInterval = 250 * time.Millisecond
	// commandPollInterval is the longest interval between reads of the node's record. Polling is needed
	// because a bootstrap does not notify subscribers of its changes.
	commandPollInterval = 5 * time.Second
	// minRedirectDuration is the minimum time for which clients are redirected before a restart closes the
	// port, so that active clients switch to another node and no write is in flight.
	minRedirectDuration = 500 * time.Millisecond
	// restartTimeout bounds how long the node rejects clients while it waits to become idle for a restart. It
	// is also the timeout for committing the acknowledgment of a command.
	restartTimeout = 30 * time.Second
)

// A commandRunner applies the desired state in the node's record: which roles to serve, and whether to
// drain or restart. It acknowledges a command by editing that record, so a replica's acknowledgment
// reaches the masters after all earlier edits in the outbox.
type commandRunner struct {
	node         *Node
	drainBlocker atomic.Pointer[string] // what a drain is waiting for
	restarting   atomic.Bool            // the node stops with ErrRestart or for a reload
	url          urlRequest

	// Owned by the goroutine that calls Run:
	changes       <-chan crm.Change // nil if not subscribed
	ownRecord     discovery.Node
	recordVersion crm.Version
	// revision of the restart command in the node's record when this process first read that record
	restartRevAtStartup crm.Rev
	// why each restart was refused, by command revision, so that a failure to save the refusal does not
	// redirect clients again
	restartRefusals map[crm.Rev]string
	acked           map[crm.Rev]bool // by command revision, so that a rejected acknowledgment is not resent forever
}

// refresh reads the node's record and applies its serving state to the HTTP server.
func (cr *commandRunner) refresh(ctx context.Context) error {
	_, err := cr.node.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		e := r.Schema().EntityByID(crm.EntityNode)
		for rec, err := range r.Having(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(cr.node.id.Node))) {
			if err != nil {
				return err
			}
			cr.ownRecord, cr.recordVersion = discovery.NodeOf(rec).LocalView(), r.Version(rec)
			if cr.acked == nil {
				cr.restartRevAtStartup, cr.acked = cr.ownRecord.Restart.Rev, map[crm.Rev]bool{}
			}
			return nil
		}
		return errors.New("the node's record has not been replicated yet")
	})
	cr.node.http.Serving().ApplyNodeRecord(cr.ownRecord)
	return err
}

// prepare reads the node's record for the first time, and must run before the node serves or pulls anything.
// This ensures that a drained node stays drained after a restart. It also ensures that a restart command that
// is already on disk is treated as completed, instead of causing another restart.
func (cr *commandRunner) prepare(ctx context.Context, n *Node) {
	cr.node, cr.restartRefusals = n, map[crm.Rev]string{}
	if err := cr.refresh(ctx); err != nil {
		n.log().Debug("the node's own record is not available yet", "error", err)
	}
}

// Run executes commands. It returns nil when ctx ends, or ErrRestart.
func (cr *commandRunner) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if cr.changes == nil {
			cr.changes = cr.node.backend().Subscribe(ctx)
		}
		switch err := cr.step(ctx); {
		case errors.Is(err, ErrRestart):
			return err
		case err != nil:
			cr.node.log().Debug("node command not completed; will retry", "error", err)
			cr.awaitChange(ctx, commandRetryInterval)
		default:
			cr.awaitChange(ctx, commandPollInterval)
		}
	}
	return nil
}

// awaitChange returns when the node's record may have changed, or after d.
func (cr *commandRunner) awaitChange(ctx context.Context, d time.Duration) {
	for timeout := time.After(d); ; {
		select {
		case <-ctx.Done():
			return
		case <-timeout:
			return
		case c, open := <-cr.changes:
			if !open {
				cr.changes, timeout = nil, time.After(commandRetryInterval)
			} else if c.Entity == crm.EntityNode {
				return
			}
		}
	}
}

func (cr *commandRunner) step(ctx context.Context) error {
	if err := cr.refresh(ctx); err != nil || cr.ownRecord.Removed {
		return err
	}
	switch {
	case cr.isPending(cr.ownRecord.Restart):
		return cr.restart(ctx)
	case cr.ownRecord.Drain.Issued():
		return cr.drain(ctx)
	}
	cr.drainBlocker.Store(nil)
	if cr.node.env.Hosted {
		return nil
	}
	return cr.url.update(ctx, cr.node, cr.ownRecord, cr.recordVersion)
}

func (cr *commandRunner) isPending(cmd discovery.Command) bool {
	return cmd.Pending() && !cr.acked[cmd.Rev]
}

// drainWaitReason returns what is blocking a drain, or "" if nothing is.
func (cr *commandRunner) drainWaitReason() string {
	if reason := cr.drainBlocker.Load(); reason != nil {
		return *reason
	}
	return ""
}

// drain acknowledges the drain command once the node is idle and its digests are verified. It is also
// called after the acknowledgment, because a drained master can still be elected leader and must then
// transfer its leadership.
func (cr *commandRunner) drain(ctx context.Context) error {
	err := cr.checkJobsFinished()
	if err == nil {
		err = cr.quiesce(ctx)
	}
	if err == nil {
		err = cr.checkDigests()
	}
	if err == nil && cr.node.replica != nil && cr.isPending(cr.ownRecord.Drain) {
		err = cr.checkFilesUploaded(ctx)
	}
	if err != nil {
		cr.drainBlocker.Store(new(err.Error()))
		return err
	}
	if cr.drainBlocker.Store(nil); !cr.isPending(cr.ownRecord.Drain) {
		return nil
	}
	return cr.acknowledge(ctx, "drained", cr.ownRecord.Drain, cr.ownRecord.AckDrainOp(cr.recordVersion))
}

func (cr *commandRunner) checkJobsFinished() error {
	for _, j := range cr.node.jobs.List() {
		if j.State.Unfinished() && cr.node.jobs.Holds(j.ID) {
			return fmt.Errorf("job %d has not finished; run `tradepost job cancel %d` on the node to stop it", j.ID, j.ID)
		}
	}
	return nil
}

func (cr *commandRunner) checkFilesUploaded(ctx context.Context) (err error) {
	blobs := cr.node.blobs
	if blobs.Status().Upload.Files == 0 {
		err = blobs.Collect(ctx) // after a start, this finds the uploads of the previous process
	}
	if blobs.Status().Upload.Files > 0 {
		return errors.New("files are still uploading; run `tradepost status` on the node to see how much is left")
	}
	return err
}

// quiesce returns nil if the node has no writes in flight or unsynced edits, and is not the leader. It
// does not wait for writes or edits. A leader transfers its leadership.
func (cr *commandRunner) quiesce(ctx context.Context) error {
	if cr.node.http.Serving().WritesInProgress() > 0 {
		return errors.New("client requests are in progress")
	}
	if m := cr.node.master; m != nil {
		if !m.Leading() {
			return nil
		}
		fleet, err := readFleet(ctx, cr.node.backend())
		if err != nil {
			return err
		}
		return m.HandOver(ctx, fleet.Successors(cr.ownRecord))
	}
	switch s := cr.node.replica.Status(); {
	case !s.Connected:
		return errors.New("the node is not connected to a master")
	case s.Outbox.Entries > 0:
		return errors.New("the outbox is not empty")
	}
	return nil
}

// checkDigests returns nil if a replica's digests have matched the masters' at or after the revision of
// the drain command, with no mismatch since.
func (cr *commandRunner) checkDigests() error {
	if cr.node.replica == nil {
		return nil
	}
	if s := cr.node.replica.Status(); len(s.Diverged) > 0 || s.Corruption != "" || s.VerifiedRev < cr.ownRecord.Drain.Rev {
		return errors.New("the node's digests have not been verified against the masters")
	}
	return nil
}

func readFleet(ctx context.Context, node app.Node) (fleet discovery.Fleet, err error) {
	_, err = node.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) (err error) {
		fleet, err = discovery.Read(r)
		return err
	})
	return fleet, err
}

// restart handles a pending restart command. It returns ErrRestart if the process must restart now. Otherwise
// it acknowledges the command, either as completed or as refused with a reason.
func (cr *commandRunner) restart(ctx context.Context) error {
	requested := cr.ownRecord
	if rev := requested.Restart.Rev; rev != cr.restartRevAtStartup && cr.restartRefusals[rev] == "" {
		err := cr.checkRestartable(ctx)
		if err == nil {
			err = cr.redirectUntilIdle(ctx)
		}
		if err == nil {
			err = cr.checkStillRequested(ctx, requested.Restart)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			cr.node.log().Info("node restarting", "by", cr.ownRecord.Restart.By)
			cr.restarting.Store(true)
			return ErrRestart
		}
		cr.node.http.Serving().SetRestarting(false)
		cr.node.log().Warn("restart refused", "error", err)
		cr.restartRefusals[rev] = err.Error()
	}
	if err := cr.node.backend().Ready(); err != nil {
		return err
	}
	ack := requested.AckRestartOp(cr.recordVersion, cr.node.env.Version, cr.restartRefusals[requested.Restart.Rev])
	return cr.acknowledge(ctx, "restarted", requested.Restart, ack)
}

// checkStillRequested returns an error if the restart was withdrawn while the node was preparing for it.
// Another voter may be restarting instead.
func (cr *commandRunner) checkStillRequested(ctx context.Context, restart discovery.Command) error {
	err := cr.refresh(ctx)
	if err == nil && cr.ownRecord.Restart.Rev != restart.Rev {
		return errors.New("the restart command was withdrawn")
	}
	return err
}

func (cr *commandRunner) checkRestartable(ctx context.Context) error {
	if cr.node.env.Restartable == nil {
		return errors.New("the node is not a standalone process: only a node started by `tradepost serve` can restart")
	}
	if p := health.RestartBlocker(cr.node.health.own()); p != nil && !cr.ownRecord.Restart.Forced {
		return fmt.Errorf("the node might not start again: %s", p)
	}
	if err := cr.node.env.Restartable(ctx); err != nil || cr.node.master == nil || cr.ownRecord.Restart.Forced {
		return err
	}
	fleet, err := readFleet(ctx, cr.node.backend())
	if err != nil {
		return err
	}
	if err := fleet.CheckRestartOrder(cr.ownRecord); err != nil {
		return err
	}
	return cr.node.master.CheckQuorumWithoutSelf(ctx)
}

// redirectUntilIdle redirects clients until the node is idle. Unless the restart is forced, it fails for a
// replica that has gone offline in the meantime: the replica holds the field encryption keys in memory
// only and could not fetch them after a restart.
func (cr *commandRunner) redirectUntilIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	cr.node.http.Serving().SetRestarting(true)
	err := errors.New("the restart was interrupted")
	for pause := minRedirectDuration; ; pause = commandRetryInterval {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; try again, or pass --force", err)
		case <-time.After(pause):
		}
		if err = cr.quiesce(ctx); err == nil || cr.ownRecord.Restart.Forced {
			return nil
		}
	}
}

func (cr *commandRunner) acknowledge(ctx context.Context, action string, cmd discovery.Command, op crm.Op) error {
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	_, err := cr.node.app.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, crm.Request{Intent: "node." + action, Ops: []crm.Op{op}})
	cr.acked[cmd.Rev] = err == nil
	return err
}
