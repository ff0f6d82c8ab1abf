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

// ErrNoNetns says that this machine can make no network namespaces; the error
// around it says why. Tests skip on it.
var ErrNoNetns = errors.New("e2e: no network namespaces here")

// A Wan is a bridge in a network namespace of its own and the namespaces plugged
// into it. Nothing of the machine's own network is touched.
type Wan struct {
	name string // of the bridge's namespace; those of the places begin with it
	mu   sync.Mutex
	all  []*Netns
}

// A Netns is a network namespace with one address on its Wan.
type Netns struct {
	Name string // as ip netns knows it
	Host string // its address
	wan  *Wan
	plug string // the bridge's end of its cable
}

// Direction names one direction of a namespace's cable, or both.
type Direction int

// Out is what the namespace sends, In what it receives.
const (
	Out  Direction = 1
	In   Direction = 2
	Both           = Out | In
)

const netnsPrefix = "tradepost-"

// NewWan makes an empty Wan, after removing what earlier processes that are gone
// have left of theirs. Close removes it.
func NewWan(ctx context.Context) (*Wan, error) {
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("%w: they take root", ErrNoNetns)
	}
	for name, of := range map[string]string{"ip": "iproute2", "tc": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(name); err != nil {
			return nil, fmt.Errorf("%w: install %s: %w", ErrNoNetns, of, err)
		}
	}
	if err := sweepNetns(ctx); err != nil {
		return nil, err
	}
	w := &Wan{name: fmt.Sprintf("%s%d-%d", netnsPrefix, os.Getpid(), wans.next())}
	if err := tool(ctx, "ip", "netns", "add", w.name); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoNetns, err)
	}
	err := errors.Join(
		tool(ctx, "ip", "-n", w.name, "link", "add", "name", "wan", "type", "bridge"),
		tool(ctx, "ip", "-n", w.name, "link", "set", "wan", "up"),
		w.filter(ctx, severing))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoNetns, errors.Join(err, w.Close()))
	}
	return w, nil
}

// wans numbers those of this process.
var wans counter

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

// Add plugs one more namespace in.
func (w *Wan) Add(ctx context.Context) (*Netns, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := len(w.all) + 1
	n := &Netns{Name: fmt.Sprintf("%s-%d", w.name, i), Host: fmt.Sprintf("10.77.0.%d", i), wan: w, plug: fmt.Sprintf("plug%d", i)}
	if err := tool(ctx, "ip", "netns", "add", n.Name); err != nil {
		return nil, err
	}
	w.all = append(w.all, n)
	for _, args := range [][]string{
		{"-n", w.name, "link", "add", "name", n.plug, "type", "veth", "peer", "name", "eth0", "netns", n.Name},
		{"-n", w.name, "link", "set", n.plug, "master", "wan", "up"},
		{"-n", n.Name, "link", "set", "lo", "up"},
		{"-n", n.Name, "addr", "add", n.Host + "/24", "dev", "eth0"},
		{"-n", n.Name, "link", "set", "eth0", "up"},
	} {
		if err := tool(ctx, "ip", args...); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// Close removes the namespaces and with them their cables. End the processes in
// them first.
func (w *Wan) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var errs []error
	for _, n := range w.all {
		errs = append(errs, tool(context.Background(), "ip", "netns", "del", n.Name))
	}
	return errors.Join(append(errs, tool(context.Background(), "ip", "netns", "del", w.name))...)
}

// sweepNetns removes the namespaces of processes that ended without Close, and
// ends the nodes that still run in them: no others can be there.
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
		inside, err := exec.CommandContext(ctx, "ip", "netns", "pids", name).Output()
		if err != nil {
			continue // another process sweeps too
		}
		for _, field := range strings.Fields(string(inside)) {
			if pid, err := strconv.Atoi(field); err == nil {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended by itself
			}
		}
		_ = tool(ctx, "ip", "netns", "del", name) // likewise
	}
	return nil
}

// tool runs a program to its end.
func tool(ctx context.Context, name string, args ...string) error {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// Place is where a process in the namespace stands.
func (n *Netns) Place() Place {
	return Place{Host: n.Host, Prefix: []string{"ip", "netns", "exec", n.Name}, Dial: n.Dial}
}

// severing is what the bridge does not forward: packets whose sender and receiver
// are in the set.
const severing = `table bridge wan {
	set severed { type ipv4_addr . ipv4_addr; }
	chain forward { type filter hook forward priority 0; ip saddr . ip daddr @severed drop; }
}`

// filter carries out commands of nft at the bridge, all of them or none.
func (w *Wan) filter(ctx context.Context, commands string) error {
	return tool(ctx, "ip", "netns", "exec", w.name, "nft", commands)
}

// Cut lets nothing through in a direction between the namespace and others, all
// that are plugged in if none is named. Neither side is given a sign.
func (n *Netns) Cut(ctx context.Context, d Direction, others ...*Netns) error {
	return n.wan.filter(ctx, "add element bridge wan severed "+n.pairs(d, others))
}

// Heal takes back a Cut, or a part of it, and leaves what was not cut.
func (n *Netns) Heal(ctx context.Context, d Direction, others ...*Netns) error {
	pairs := n.pairs(d, others)
	return n.wan.filter(ctx, "add element bridge wan severed "+pairs+"; delete element bridge wan severed "+pairs)
}

// pairs lists who sends to whom in a direction, as elements of the set.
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

// others returns who else is plugged in.
func (w *Wan) others(n *Netns) []*Netns {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.all), func(o *Netns) bool { return o == n })
}

// Rate limits a direction to so many bits a second, 0 for no limit. Each
// direction's queue is at the end of the cable that sends.
func (n *Netns) Rate(ctx context.Context, d Direction, bits int) error {
	queue := []string{"pfifo", "limit", "1000"}
	if bits > 0 {
		queue = []string{"tbf", "rate", strconv.Itoa(bits) + "bit", "burst", "32kb", "latency", "400ms"}
	}
	var errs []error
	for _, end := range []struct {
		of            Direction
		netns, device string
	}{{Out, n.Name, "eth0"}, {In, n.wan.name, n.plug}} {
		if d&end.of != 0 {
			at := []string{"-n", end.netns, "qdisc", "replace", "dev", end.device, "root"}
			errs = append(errs, tool(ctx, "tc", append(at, queue...)...))
		}
	}
	return errors.Join(errs...)
}

// Dial connects to an address, which must be numeric, as a process in the
// namespace does.
func (n *Netns) Dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	visit := n.visit(func() { conn, err = new(net.Dialer).DialContext(ctx, network, addr) })
	return conn, errors.Join(visit, err)
}

// visit runs do on a thread that is in the namespace meanwhile. Sockets that do
// opens belong to the namespace.
func (n *Netns) visit(do func()) error {
	there, err := os.Open("/run/netns/" + n.Name)
	if err != nil {
		return err
	}
	defer there.Close()
	runtime.LockOSThread()
	here, err := os.Open("/proc/thread-self/ns/net")
	if err == nil {
		defer here.Close()
		err = unix.Setns(int(there.Fd()), unix.CLONE_NEWNET)
	}
	if err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter %s: %w", n.Name, err)
	}
	do()
	if err := unix.Setns(int(here.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("leave %s: %w", n.Name, err) // locked, the thread ends with this goroutine
	}
	runtime.UnlockOSThread()
	return nil
}
