package e2e

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var congestionControl = flag.String("congestion-control", "cubic", "the TCP congestion control of TestSatellite")

// The satellite link. The rate and the loss apply to each direction.
const (
	satelliteKbps        = 64
	satelliteLossPercent = 2
	satelliteRoundTrip   = 700 * time.Millisecond
)

// satelliteUptimes are the seconds between resets, in a cycle. They are fixed so that measurements are comparable.
var satelliteUptimes = []int{20, 35, 25, 40, 30}

// A kernelLink joins two network namespaces, and measures what crosses it.
type kernelLink struct {
	hq, branch *Netns
	satellite  bool
}

// newCleanLink returns a link without limits or faults.
func newCleanLink(t *testing.T) *kernelLink {
	w := newWan(t)
	l := &kernelLink{hq: addNetns(t, w), branch: addNetns(t, w)}
	for _, n := range []*Netns{l.hq, l.branch} {
		// With segmentation offload, the counters and the loss would treat many packets as one.
		runInNetns(t, n.Name, "ip link set eth0 gso_max_segs 1")
		runInNetns(t, n.Name, "ip route change 10.77.0.0/24 dev eth0 congctl %s", *congestionControl)
	}
	return l
}

// newSatelliteLink returns a link that delays each packet, queues it for up to 2 s, and may then lose it. The queue is
// outside the sender, as in a modem, so TCP gets no local backpressure. Resets happen only during measure.
func newSatelliteLink(t *testing.T) *kernelLink {
	l := newCleanLink(t)
	l.satellite = true
	delayPackets(t, l.branch, satelliteRoundTrip/2)
	roundTrip := l.roundTrip(t)
	if roundTrip < satelliteRoundTrip*9/10 {
		t.Fatalf("the round trip is %v, want %v", roundTrip, satelliteRoundTrip)
	}
	for _, n := range []*Netns{l.hq, l.branch} {
		runInNetns(t, n.wan.name, "tc qdisc add dev %s root tbf rate %dkbit burst 1600 latency 2s", n.veth, satelliteKbps)
		runInNetns(t, n.Name, `nft table ip loss { chain input { type filter hook input priority 0;
			iif eth0 numgen random mod 100 < %d counter drop; }; }`, satelliteLossPercent)
	}
	t.Logf("link: %d kbit/s, measured round trip %v, %d%% loss, resets after %v s, TCP %s", satelliteKbps,
		roundTrip.Round(time.Millisecond), satelliteLossPercent, satelliteUptimes, *congestionControl)
	return l
}

// delayPackets delays each direction between n and its Wan. It uses wirefilter, because not every kernel has netem.
func delayPackets(t *testing.T, n *Netns, delay time.Duration) {
	wan := n.wan.name
	runInNetns(t, wan, "ip link add name access up type bridge")
	runInNetns(t, wan, "ip link set %s master access", n.veth)
	for _, bridge := range []string{"access", "wan"} {
		runInNetns(t, wan, "ip tuntap add tap-%s mode tap", bridge)
		runInNetns(t, wan, "ip link set tap-%s master %[1]s up", bridge)
	}
	hub := filepath.Join(sharedDir, n.Name) // short enough for a socket
	startInNetns(t, wan, "vde_switch", "--hub", "--tap", "tap-access", "--sock", hub)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, Await(ctx, "vde_switch to listen", func() (bool, error) {
		return runInNetns(t, wan, "ss -Hxl state listening") != "", nil
	}))
	startInNetns(t, wan, "wirefilter", "-v", hub+":tap://tap-wan", "-d", fmt.Sprint(delay.Milliseconds()))
	must(t, Await(ctx, "the bridges to forward", func() (bool, error) {
		return !strings.Contains(runInNetns(t, wan, "bridge link"), "state disabled"), nil
	}))
}

// roundTrip returns the shortest of three TCP handshakes. The first includes ARP.
func (l *kernelLink) roundTrip(t *testing.T) time.Duration {
	var listener net.Listener
	var err error
	must(t, l.hq.runInside(func() { listener, err = net.Listen("tcp", l.hq.Host+":0") }))
	must(t, err)
	defer listener.Close()
	shortest := time.Hour
	for range 3 {
		start := time.Now()
		conn, err := l.branch.Dial(t.Context(), "tcp", listener.Addr().String())
		must(t, err)
		shortest = min(shortest, time.Since(start))
		must(t, conn.Close())
	}
	return shortest
}

// measure logs the time and the traffic of work. A reset aborts the branch's sockets. Head office learns of it from a
// packet, which may be lost like any other.
func (l *kernelLink) measure(ctx context.Context, t *testing.T, name string, work func()) {
	resets, stopResets := 0, func() {}
	if l.satellite {
		uptime := func(i int) time.Duration {
			return time.Duration(satelliteUptimes[i%len(satelliteUptimes)]) * time.Second
		}
		stopResets = repeatAfter(ctx, uptime, func() {
			aborted, err := exec.Command("ip", "netns", "exec", l.branch.Name, "ss", "-HKt", "dst", l.hq.Host).Output()
			if err != nil {
				t.Errorf("reset the connections: %v", err)
			} else if len(aborted) > 0 {
				resets++
			}
		})
		defer stopResets()
	}
	before, start := l.counters(t), time.Now()
	work()
	took, after := time.Since(start), l.counters(t)
	stopResets()
	up, down, lost := after.up-before.up, after.down-before.down, after.lost-before.lost
	t.Logf("%s: %.0f s, %d bytes (%d up, %d down), %d resets, %d of %d packets lost",
		name, took.Seconds(), up+down, up, down, resets, lost, after.packets-before.packets)
	if l.satellite && (resets == 0 || lost == 0) {
		t.Error("the link injected too few faults; resets need a kernel with CONFIG_INET_DIAG_DESTROY")
	}
}

type linkCounters struct {
	up, down int // bytes that the branch and head office sent, with Ethernet headers and retransmissions
	packets  int // sent by both
	lost     int // packets dropped at random, not by a full queue
}

func (l *kernelLink) counters(t *testing.T) linkCounters {
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		must(t, err)
		return n
	}
	sent := func(n *Netns, unit string) int {
		return number(runInNetns(t, n.Name, "cat /sys/class/net/eth0/statistics/tx_%s", unit))
	}
	c := linkCounters{up: sent(l.branch, "bytes"), down: sent(l.hq, "bytes")}
	for _, n := range []*Netns{l.hq, l.branch} {
		c.packets += sent(n, "packets")
		if m := regexp.MustCompile(`counter packets (\d+)`).FindStringSubmatch(runInNetns(t, n.Name, "nft list ruleset")); m != nil {
			c.lost += number(m[1])
		}
	}
	return c
}

// repeatAfter calls do after each interval, until ctx ends or stop is called. stop waits for a call in progress.
func repeatAfter(ctx context.Context, interval func(i int) time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval(i)):
				do()
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}

// runInNetns formats a command, splits it at white space, runs it in a namespace, and returns its output.
func runInNetns(t *testing.T, netns, format string, args ...any) string {
	t.Helper()
	command := fmt.Sprintf(format, args...)
	out, err := exec.CommandContext(t.Context(), "ip", strings.Fields("netns exec "+netns+" "+command)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// startInNetns runs a program and its children until the test ends. It skips the test if the program is missing.
func startInNetns(t *testing.T, netns, program string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skip(err)
	}
	cmd := exec.Command("ip", append([]string{"netns", "exec", netns, program}, args...)...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Setpgid: true}
	_, err := cmd.StdinPipe() // the VDE programs exit at the end of their input
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
		_ = cmd.Wait() // reports the signal
	})
}
