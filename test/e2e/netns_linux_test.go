package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/replica"
)

var (
	stopFor      = flag.Duration("stop-for", 6*time.Second, "how long to stop the leader")
	untilNoticed = flag.Bool("until-noticed", false, "keep the branch partitioned until it detects that, which takes up to three heartbeats (30 s)")
)

func newWan(t *testing.T) *Wan {
	t.Helper()
	w, err := NewWan(t.Context())
	if errors.Is(err, ErrNoNetns) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, w.Close()) })
	return w
}

func addNetns(t *testing.T, w *Wan) *Netns {
	t.Helper()
	n, err := w.Add(t.Context())
	must(t, err)
	return n
}

// TestNetns_CutAndHeal checks that each direction can be cut and healed independently, and only for the
// given peers.
func TestNetns_CutAndHeal(t *testing.T) {
	w := newWan(t)
	local, remote, unrelated := addNetns(t, w), addNetns(t, w), addNetns(t, w)
	socket := func(n *Netns) net.PacketConn {
		var conn net.PacketConn
		var err error
		must(t, n.runInside(func() { conn, err = net.ListenPacket("udp", n.Host+":7000") }))
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	a, b := socket(local), socket(remote)
	delivers := func(from, to net.PacketConn, timeout time.Duration) bool {
		t.Helper()
		must(t, to.SetReadDeadline(time.Now().Add(timeout)))
		_, err := from.WriteTo([]byte("hello"), to.LocalAddr())
		must(t, err)
		_, _, err = to.ReadFrom(make([]byte, 10))
		return err == nil
	}
	const short, long = 50 * time.Millisecond, 10 * time.Second
	for _, step := range []struct {
		cut             Direction
		from            []*Netns
		wantOut, wantIn bool // whether packets get through
	}{
		{Out, nil, false, true},
		{In, nil, true, false},
		{Both, nil, false, false},
		{Both, []*Netns{remote}, false, false},
		{Both, []*Netns{unrelated}, true, true},
	} {
		must(t, local.Heal(t.Context(), Both))
		must(t, local.Cut(t.Context(), step.cut, step.from...))
		for name, c := range map[string]struct {
			from, to net.PacketConn
			want     bool
		}{"out": {a, b, step.wantOut}, "in": {b, a, step.wantIn}} {
			timeout := short
			if c.want {
				timeout = long
			}
			if got := delivers(c.from, c.to, timeout); got != c.want {
				t.Errorf("cut %d from %d others: %s delivered: got %v, want %v", step.cut, len(step.from), name, got, c.want)
			}
		}
	}
}

// TestNetns_Rate checks that traffic beyond the burst size is rate limited.
func TestNetns_Rate(t *testing.T) {
	w := newWan(t)
	local, remote := addNetns(t, w), addNetns(t, w)
	var l net.Listener
	var err error
	must(t, remote.runInside(func() { l, err = net.Listen("tcp", remote.Host+":7000") }))
	must(t, err)
	defer l.Close()
	must(t, local.LimitRate(t.Context(), Out, 1_000_000))
	c, err := local.Dial(t.Context(), "tcp", l.Addr().String())
	must(t, err)
	defer c.Close()
	s, err := l.Accept()
	must(t, err)
	defer s.Close()
	start := time.Now()
	var wg sync.WaitGroup
	wg.Go(func() { _, _ = c.Write(make([]byte, 100_000)) })
	for n := 0; n < 100_000; {
		k, err := s.Read(make([]byte, 32<<10))
		must(t, err)
		n += k
	}
	wg.Wait()
	// 100 kB minus the 32 KiB burst takes 0.54 s at 1 Mbit/s.
	if took := time.Since(start); took < 400*time.Millisecond {
		t.Errorf("100 kB took %v at 1 Mbit/s, want at least 400ms", took)
	}
}

// TestNetns_Sweep checks that the namespaces of an exited process are removed, and that processes still
// running in them are killed.
func TestNetns_Sweep(t *testing.T) {
	newWan(t) // skips the test if namespaces are unavailable
	exitedCmd := exec.Command("true")
	must(t, exitedCmd.Run())
	staleNetns := fmt.Sprintf("%s%d-1", netnsPrefix, exitedCmd.Process.Pid)
	must(t, runCommand(t.Context(), "ip", "netns", "add", staleNetns))
	sleeper := exec.Command("ip", "netns", "exec", staleNetns, "sleep", "600")
	must(t, sleeper.Start())
	must(t, Await(t.Context(), "the process to enter the namespace", func() (bool, error) {
		pids, err := exec.Command("ip", "netns", "pids", staleNetns).Output()
		return len(pids) > 0, err
	}))
	liveWan := newWan(t)
	if err := sleeper.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("process in the stale namespace: got exit error %v, want it to be killed", err)
	}
	if _, err := os.Stat("/run/netns/" + staleNetns); err == nil {
		t.Errorf("stale namespace %s was not removed", staleNetns)
	}
	if _, err := os.Stat("/run/netns/" + liveWan.name); err != nil {
		t.Error(err)
	}
}

// TestNetns_CutsAndPauses runs three masters and a branch in separate namespaces. It partitions the branch
// in both directions and in each single direction while edits continue there. It then pauses the leader,
// waits for a new one, and resumes the old one. Every edit must be committed once, and all digests must
// match.
func TestNetns_CutsAndPauses(t *testing.T) {
	t.Parallel()
	w := newWan(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute+*stopFor)
	defer cancel()
	links := map[string]*Netns{}
	c := startAt(ctx, t, 3, func(name string) (Location, error) {
		n, err := w.Add(ctx)
		links[name] = n
		return n.Location(), err
	})
	b := newBranch(ctx, t, c.Replicas[0], 2)
	for _, d := range []Direction{Both, Out, In} {
		b.cutOff(ctx, t, links["r-lisbon"], d)
	}
	b.throttle(ctx, t, links["r-lisbon"])
	pauseLeader(ctx, t, c, b)
	b.stop()
	verify(ctx, t, c, b.writer, 0)
}

// startAt starts a cluster with a branch in lisbon, running each process at the location that locate
// returns.
func startAt(ctx context.Context, t *testing.T, masters int, locate func(name string) (Location, error)) *Cluster {
	t.Helper()
	return startSitesAt(ctx, t, masters, map[string][]string{"lisbon": {"iberia"}}, locate)
}

func startSitesAt(ctx context.Context, t *testing.T, masters int, sites map[string][]string, locate func(name string) (Location, error)) *Cluster {
	t.Helper()
	bin, err := sharedBinary()
	must(t, err)
	c, err := NewClusterAt(ctx, bin, t.TempDir(), masters, sites, locate)
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	return c
}

// A branch is a replica under continuous write load. The rate is limited: a branch accepts edits faster than a slow link
// confirms them, so each step of a test would leave a larger backlog for the next.
type branch struct {
	*writer
	process *Process
	stop    func() // stops the write loops and waits for them
}

func newBranch(ctx context.Context, t *testing.T, p *Process, workers int) *branch {
	t.Helper()
	b := &branch{writer: newWriter(ctx, t, p, "branch", 0), process: p}
	b.paced = true
	loopCtx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range workers {
		wg.Go(func() { b.run(loopCtx, fmt.Sprintf("%s-worker%d", p.Name, i)) })
	}
	b.stop = func() { cancel(); wg.Wait() }
	t.Cleanup(b.stop)
	return b
}

func (b *branch) status(ctx context.Context) (replica.Status, error) {
	var s replica.Status
	err := b.client.Diagnostics().Status(ctx, &s)
	return s, err
}

// awaitEdits waits until n more edits are acknowledged.
func (b *branch) awaitEdits(ctx context.Context, t *testing.T, n int) {
	t.Helper()
	want := b.count() + n
	must(t, Await(ctx, fmt.Sprintf("%d edits", n), func() (bool, error) { return b.count() >= want, nil }))
}

// awaitCommitted waits until the branch reports that all edits made so far are committed.
func (b *branch) awaitCommitted(ctx context.Context, t *testing.T) {
	t.Helper()
	initial, err := b.status(ctx)
	must(t, err)
	must(t, Await(ctx, "the edits to be committed", func() (bool, error) {
		current, err := b.status(ctx)
		return current.CommittedSeq >= initial.Seq, err
	}))
}

// cutOff cuts one or both directions of the branch's link, lets edits continue, and heals the link. Edits
// sent before the cut may still be confirmed. No edit made during the cut may be confirmed, in either
// direction, because the branch needs an acknowledgment for what it sends.
func (b *branch) cutOff(ctx context.Context, t *testing.T, link *Netns, d Direction) {
	t.Helper()
	b.awaitCommitted(ctx, t)
	must(t, link.Cut(ctx, d))
	start, before := time.Now(), b.count()
	b.awaitUncommitted(ctx, t, 100)
	for *untilNoticed && b.connected(ctx, t) {
		b.awaitUncommitted(ctx, t, 10)
	}
	edits, healedAt := b.count()-before, time.Now()
	must(t, link.Heal(ctx, d))
	b.awaitCommitted(ctx, t)
	t.Logf("cut %d for %v: %d edits during the cut, committed %v after the heal",
		d, healedAt.Sub(start).Round(time.Millisecond), edits, time.Since(healedAt).Round(time.Millisecond))
}

// awaitUncommitted waits until n more edits are acknowledged, and checks that none of them is committed.
// Earlier edits may be.
func (b *branch) awaitUncommitted(ctx context.Context, t *testing.T, n int) replica.Status {
	t.Helper()
	before, err := b.status(ctx)
	must(t, err)
	b.awaitEdits(ctx, t, n)
	after, err := b.status(ctx)
	must(t, err)
	if after.CommittedSeq > before.Seq || after.Outbox.Entries < n {
		t.Errorf("edit %d was made during a cut but is committed; %d are pending", after.CommittedSeq, after.Outbox.Entries)
	}
	return after
}

func (b *branch) connected(ctx context.Context, t *testing.T) bool {
	t.Helper()
	s, err := b.status(ctx)
	must(t, err)
	return s.Connected
}

// throttle limits the link to 512 kbit/s until 100 more edits are committed.
func (b *branch) throttle(ctx context.Context, t *testing.T, link *Netns) {
	t.Helper()
	must(t, link.LimitRate(ctx, Both, 512_000))
	b.awaitEdits(ctx, t, 100)
	b.awaitCommitted(ctx, t)
	must(t, link.LimitRate(ctx, Both, 0))
}

// pauseLeader pauses the leader's process for a while, to simulate a hung machine.
func pauseLeader(ctx context.Context, t *testing.T, c *Cluster, b *branch) {
	t.Helper()
	oldLeader, otherMasters := leaderOf(ctx, t, c)
	must(t, oldLeader.cmd.Process.Signal(syscall.SIGSTOP))
	pauseEnd := time.After(*stopFor)
	resume := sync.OnceValue(func() error { return oldLeader.cmd.Process.Signal(syscall.SIGCONT) })
	defer func() { _ = resume() }()
	start := time.Now()
	newLeader, err := otherMasters.Leader(ctx)
	must(t, err)
	electionTime := time.Since(start)
	b.awaitEdits(ctx, t, 100)
	<-pauseEnd
	must(t, resume())
	awaitFollower(ctx, t, oldLeader)
	rejoinTime := time.Since(start)
	b.awaitCommitted(ctx, t)
	t.Logf("%s stopped for %v: %s became leader after %v, "+
		"%s rejoined %v after resuming, edits were committed %v after resuming",
		oldLeader.Name, *stopFor, newLeader.Name, electionTime.Round(time.Millisecond),
		oldLeader.Name, (rejoinTime - *stopFor).Round(time.Millisecond), (time.Since(start) - *stopFor).Round(time.Millisecond))
}
