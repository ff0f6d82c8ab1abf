package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/test/lossyfs"
)

// failures of a master's disk, and what the master says when it ends of it.
var failures = []struct {
	name   string
	faults lossyfs.Faults
	says   string
}{
	{"full", lossyfs.Faults{Full: true}, "free space on the volume"},
	{"writes of the Raft log fail", lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "*.wal", Write: true}}}, "the raft log"},
	{"fsyncs of the Raft log fail", lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "*.wal", Sync: true}}}, "the raft log"},
}

// TestFullDisk_Master fills the disk of the master that leads, and then has its
// Raft log fail. Each time the master ends rather than to go on without knowing
// what it has, says why, and does so again when it is started too early. The others
// decide meanwhile, and it follows them once the disk is good.
func TestFullDisk_Master(t *testing.T) {
	t.Parallel()
	disk, dir := mountLossy(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c := startAt(ctx, t, 3, func(name string) (Place, error) {
		if name == "m1" {
			return Place{Base: dir}, nil
		}
		return Place{}, nil
	})
	victim, rest := c.Masters[0], &Cluster{Masters: c.Masters[1:]}
	b := newBranch(ctx, t, c.Replicas[0], 2)
	for _, f := range failures {
		c.lead(ctx, t, victim)
		b.awaitDecided(ctx, t)
		must(t, disk.Spoil(f.faults))
		start := time.Now()
		victim.endsOf(ctx, t, f.says)
		ended := time.Since(start)
		next, err := rest.Leader(ctx)
		must(t, err)
		b.awaitEdits(ctx, t, 50)
		must(t, victim.Start())
		victim.endsOf(ctx, t, f.says)
		must(t, disk.Spoil(lossyfs.Faults{}))
		must(t, victim.Start())
		must(t, victim.AwaitReady(ctx))
		b.awaitDecided(ctx, t)
		t.Logf("%s: %s ended after %v, %s led after %v", f.name, victim.Name, ended.Round(time.Millisecond), next.Name, time.Since(start).Round(time.Millisecond))
	}
	b.stop()
	verifyFrom(ctx, t, c, b.writer, victim)
}

// lead hands the lead to a master.
func (c *Cluster) lead(ctx context.Context, t *testing.T, to *Process) {
	t.Helper()
	number := nodeNumber(ctx, t, to)
	must(t, Await(ctx, to.Name+" to lead", func() (bool, error) {
		leader, err := c.Leader(ctx)
		if err != nil || leader == to {
			return leader == to, err
		}
		client, err := leader.Client()
		if err != nil {
			return false, err
		}
		return false, client.TransferLeader(ctx, number)
	}))
}

// endsOf waits until the process has ended by itself, and demands that it has said
// why.
func (p *Process) endsOf(ctx context.Context, t *testing.T, why string) {
	t.Helper()
	must(t, Await(ctx, p.Name+" to end", func() (bool, error) { return p.hasExited(), nil }))
	said := string(readFile(t, p.log.Name())[p.said:])
	if p.ended == nil || !strings.Contains(said, why) {
		t.Errorf("%s ended with %v and does not say %q:\n%s", p.Name, p.ended, why, said)
	}
}
