package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ErrNoNetns means that this machine cannot create network namespaces. The wrapping error gives the
// reason. Tests skip when they get it.
var ErrNoNetns = errors.New("e2e: network namespaces are unavailable")

// A Wan is a bridge in its own network namespace, plus the namespaces attached to it. It does not touch
// the host's network.
type Wan struct {
	name       string // name of the bridge's namespace, and prefix of the attached ones
	mu         sync.Mutex
	namespaces []*Netns
}

// A Netns is a network namespace with one address on its Wan.
type Netns struct {
	Name string // the name used by ip netns
	Host string // its IP address
	wan  *Wan
	veth string // the bridge's end of the veth pair
}

// Direction selects outbound traffic, inbound traffic or both.
type Direction int

// Out is the traffic that the namespace sends, and In is the traffic that it receives.
const (
	Out  Direction = 1
	In   Direction = 2
	Both           = Out | In
)

const netnsPrefix = "tradepost-"

// NewWan creates an empty Wan. It first removes namespaces left behind by processes that have exited.
// Close removes the Wan.
func NewWan(ctx context.Context) (*Wan, error) {
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("%w: root is required", ErrNoNetns)
	}
	for name, pkg := range map[string]string{"ip": "iproute2", "tc": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(name); err != nil {
			return nil, fmt.Errorf("%w: install %s: %w", ErrNoNetns, pkg, err)
		}
	}
	if err := sweepNetns(ctx); err != nil {
		return nil, err
	}
	w := &Wan{name: fmt.Sprintf("%s%d-%d", netnsPrefix, os.Getpid(), wanCounter.next())}
	if err := runCommand(ctx, "ip", "netns", "add", w.name); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoNetns, err)
	}
	err := errors.Join(
		runCommand(ctx, "ip", "-n", w.name, "link", "add", "name", "wan", "type", "bridge"),
		runCommand(ctx, "ip", "-n", w.name, "link", "set", "wan", "up"),
		w.runNft(ctx, dropRules))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoNetns, errors.Join(err, w.Close()))
	}
	return w, nil
}

// wanCounter numbers the Wans of this process.
var wanCounter counter

type counter struct {
	mu sync.Mutex
	n  int
}

func (c *counter) next() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
	return c.n
}

// Add creates a namespace and attaches it to the bridge.
func (w *Wan) Add(ctx context.Context) (*Netns, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := len(w.namespaces) + 1
	n := &Netns{Name: fmt.Sprintf("%s-%d", w.name, i), Host: fmt.Sprintf("10.77.0.%d", i), wan: w, veth: fmt.Sprintf("plug%d", i)}
	if err := runCommand(ctx, "ip", "netns", "add", n.Name); err != nil {
		return nil, err
	}
	w.namespaces = append(w.namespaces, n)
	for _, args := range [][]string{
		{"-n", w.name, "link", "add", "name", n.veth, "type", "veth", "peer", "name", "eth0", "netns", n.Name},
		{"-n", w.name, "link", "set", n.veth, "master", "wan", "up"},
		{"-n", n.Name, "link", "set", "lo", "up"},
		{"-n", n.Name, "addr", "add", n.Host + "/24", "dev", "eth0"},
		{"-n", n.Name, "link", "set", "eth0", "up"},
	} {
		if err := runCommand(ctx, "ip", args...); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// Close removes the namespaces and their veth pairs. Stop the processes in them first.
func (w *Wan) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var errs []error
	for _, n := range w.namespaces {
		errs = append(errs, runCommand(context.Background(), "ip", "netns", "del", n.Name))
	}
	return errors.Join(append(errs, runCommand(context.Background(), "ip", "netns", "del", w.name))...)
}

// sweepNetns removes the namespaces of processes that exited without calling Close. It kills any process
// still running in them, which can only be a test node.
func sweepNetns(ctx context.Context) error {
	names, err := filepath.Glob("/run/netns/" + netnsPrefix + "*")
	if err != nil {
		return err
	}
	for _, path := range names {
		name := filepath.Base(path)
		owner, _, _ := strings.Cut(strings.TrimPrefix(name, netnsPrefix), "-")
		if _, err := os.Stat("/proc/" + owner); err == nil {
			continue
		}
		pids, err := exec.CommandContext(ctx, "ip", "netns", "pids", name).Output()
		if err != nil {
			continue // another process removed it first
		}
		for _, field := range strings.Fields(string(pids)) {
			if pid, err := strconv.Atoi(field); err == nil {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited already
			}
		}
		_ = runCommand(ctx, "ip", "netns", "del", name) // it may have been removed already
	}
	return nil
}

// runCommand runs a command and waits for it to exit.
func runCommand(ctx context.Context, name string, args ...string) error {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// Location returns the location for running a process in the namespace.
func (n *Netns) Location() Location {
	return Location{Host: n.Host, Prefix: []string{"ip", "netns", "exec", n.Name}, Dial: n.Dial}
}

// dropRules is the bridge's nftables table. It drops packets whose source and destination pair is in the
// set.
const dropRules = `table bridge wan {
	set severed { type ipv4_addr . ipv4_addr; }
	chain forward { type filter hook forward priority 0; ip saddr . ip daddr @severed drop; }
}`

// runNft runs nft commands atomically in the bridge's namespace.
func (w *Wan) runNft(ctx context.Context, commands string) error {
	return runCommand(ctx, "ip", "netns", "exec", w.name, "nft", commands)
}

// Cut silently drops all packets in direction d between the namespace and others. If others is empty, it
// applies to all other attached namespaces.
func (n *Netns) Cut(ctx context.Context, d Direction, others ...*Netns) error {
	return n.wan.runNft(ctx, "add element bridge wan severed "+n.pairs(d, others))
}

// Heal undoes all or part of a Cut. Links that are not cut are unaffected.
func (n *Netns) Heal(ctx context.Context, d Direction, others ...*Netns) error {
	pairs := n.pairs(d, others)
	return n.wan.runNft(ctx, "add element bridge wan severed "+pairs+"; delete element bridge wan severed "+pairs)
}

// pairs formats the source and destination pairs for a direction as nftables set elements.
func (n *Netns) pairs(d Direction, others []*Netns) string {
	if len(others) == 0 {
		others = n.wan.others(n)
	}
	var all []string
	for _, o := range others {
		if d&Out != 0 {
			all = append(all, n.Host+" . "+o.Host)
		}
		if d&In != 0 {
			all = append(all, o.Host+" . "+n.Host)
		}
	}
	return "{ " + strings.Join(all, ", ") + " }"
}

// others returns all attached namespaces except n.
func (w *Wan) others(n *Netns) []*Netns {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.namespaces), func(o *Netns) bool { return o == n })
}

// LimitRate limits a direction to the given number of bits per second; 0 removes the limit. Each direction
// is shaped at the sending end of the veth pair.
func (n *Netns) LimitRate(ctx context.Context, d Direction, bitsPerSecond int) error {
	qdisc := []string{"pfifo", "limit", "1000"}
	if bitsPerSecond > 0 {
		qdisc = []string{"tbf", "rate", strconv.Itoa(bitsPerSecond) + "bit", "burst", "32kb", "latency", "400ms"}
	}
	var errs []error
	for _, end := range []struct {
		direction     Direction
		netns, device string
	}{{Out, n.Name, "eth0"}, {In, n.wan.name, n.veth}} {
		if d&end.direction != 0 {
			args := []string{"-n", end.netns, "qdisc", "replace", "dev", end.device, "root"}
			errs = append(errs, runCommand(ctx, "tc", append(args, qdisc...)...))
		}
	}
	return errors.Join(errs...)
}

// Dial connects to a numeric address from inside the namespace.
func (n *Netns) Dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	enterErr := n.runInside(func() { conn, err = new(net.Dialer).DialContext(ctx, network, addr) })
	return conn, errors.Join(enterErr, err)
}

// runInside runs a function on a thread that has temporarily entered the namespace. Any socket that the
// function opens belongs to the namespace.
func (n *Netns) runInside(do func()) error {
	targetNS, err := os.Open("/run/netns/" + n.Name)
	if err != nil {
		return err
	}
	defer targetNS.Close()
	runtime.LockOSThread()
	originalNS, err := os.Open("/proc/thread-self/ns/net")
	if err == nil {
		defer originalNS.Close()
		err = unix.Setns(int(targetNS.Fd()), unix.CLONE_NEWNET)
	}
	if err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter %s: %w", n.Name, err)
	}
	do()
	if err := unix.Setns(int(originalNS.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("leave %s: %w", n.Name, err) // the thread stays locked, so it exits with this goroutine
	}
	runtime.UnlockOSThread()
	return nil
}
