package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/test/lossyfs"
)

// diskFailures lists faults on a master's disk, each with text that the master must log when it exits.
var diskFailures = []struct {
	name    string
	faults  lossyfs.Faults
	wantLog string
}{
	{"full", lossyfs.Faults{Full: true}, "free up space on the volume"},
	{"writes of the Raft log fail", lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "*.wal", Write: true}}}, "the raft log"},
	{"fsyncs of the Raft log fail", lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "*.wal", Sync: true}}}, "the raft log"},
}

// TestFullDisk_Master fills the leader's disk, and then makes its Raft log fail. Each time, the master
// must exit with an explanation instead of continuing in an unknown state, and must exit again if it
// restarts while the fault persists. The other masters keep committing, and the master catches up once its
// disk works again.
func TestFullDisk_Master(t *testing.T) {
	t.Parallel()
	disk, dir := mountLossy(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c := startAt(ctx, t, 3, func(name string) (Location, error) {
		if name == "m1" {
			return Location{ParentDir: dir}, nil
		}
		return Location{}, nil
	})
	victim, otherMasters := c.Masters[0], &Cluster{Masters: c.Masters[1:]}
	b := newBranch(ctx, t, c.Replicas[0], 2)
	for _, f := range diskFailures {
		c.transferLeadership(ctx, t, victim)
		b.awaitCommitted(ctx, t)
		must(t, disk.SetFaults(f.faults))
		start := time.Now()
		victim.wantExit(ctx, t, f.wantLog)
		exitTime := time.Since(start)
		newLeader, err := otherMasters.Leader(ctx)
		must(t, err)
		b.awaitEdits(ctx, t, 50)
		must(t, victim.Start())
		victim.wantExit(ctx, t, f.wantLog)
		must(t, disk.SetFaults(lossyfs.Faults{}))
		must(t, victim.Start())
		must(t, victim.AwaitReady(ctx))
		b.awaitCommitted(ctx, t)
		t.Logf("%s: %s exited after %v, %s became leader after %v", f.name,
			victim.Name, exitTime.Round(time.Millisecond), newLeader.Name, time.Since(start).Round(time.Millisecond))
	}
	b.stop()
	verifyWithCopy(ctx, t, c, b.writer, victim)
}

// transferLeadership makes the given master the leader.
func (c *Cluster) transferLeadership(ctx context.Context, t *testing.T, target *Process) {
	t.Helper()
	nodeID := nodeNumber(ctx, t, target)
	must(t, Await(ctx, target.Name+" to become leader", func() (bool, error) {
		leader, err := c.Leader(ctx)
		if err != nil || leader == target {
			return leader == target, err
		}
		client, err := leader.Client()
		if err != nil {
			return false, err
		}
		return false, client.Raft().TransferLeader(ctx, nodeID)
	}))
}

// wantExit waits until the process exits on its own, and checks that it failed and logged wantLog.
func (p *Process) wantExit(ctx context.Context, t *testing.T, wantLog string) {
	t.Helper()
	must(t, Await(ctx, p.Name+" to exit", func() (bool, error) { return p.hasExited(), nil }))
	logged := string(readFile(t, p.log.Name())[p.logOffset:])
	if p.exitErr == nil || !strings.Contains(logged, wantLog) {
		t.Errorf("%s exited with %v, want a failure and a log that contains %q:\n%s", p.Name, p.exitErr, wantLog, logged)
	}
}
