package simnet

import (
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// DefaultStallTimeout is the default of Config.StallTimeout.
const DefaultStallTimeout = 15 * time.Second

// A Config describes a network. Bandwidth, Loss and Jitter apply only to links between sites; within a
// site, only the round-trip time applies.
type Config struct {
	Matrix       *wan.Matrix   // sites and round trips; nil means wan.World()
	Seed         uint64        // random seed for loss and jitter
	Bandwidth    int64         // bytes/s of each directed link, shared first come, first served; 0 means unlimited
	Loss         float64       // 0..1, probability of losing a packet of up to 1460 bytes; a datagram is dropped, and a stream is delayed by max(200 ms, 2 RTT)
	Jitter       float64       // >= 0; maximum extra delay of a segment, as a fraction of the one-way delay
	LocalRTT     time.Duration // round trip within a site; 0 means the matrix value
	StallTimeout time.Duration // how long sent data may stay unacknowledged because of a cut before the connection is reset; 0 means DefaultStallTimeout
	DialTimeout  time.Duration // how long Dial waits for a cut to heal; 0 means DefaultStallTimeout
}

// A Network connects hosts. It is safe for concurrent use, as is everything created from it.
type Network struct {
	cfg   Config
	links [][]*link // indexed by source site, then destination site

	mu         sync.Mutex // guards the fields below and all state of hosts, circuits and links
	closed     bool
	hosts      map[string]*Host // by name; a revived host replaces the crashed one
	circuits   map[string]*circuit
	dialCounts map[string]int // how often each host dialed each address
	shapes     map[int]Shape  // by site
}

// New returns a network without hosts. It panics if cfg is invalid.
func New(cfg Config) *Network {
	if cfg.Matrix == nil {
		cfg.Matrix = wan.World()
	}
	if cfg.StallTimeout == 0 {
		cfg.StallTimeout = DefaultStallTimeout
	}
	if cfg.DialTimeout == 0 {
		cfg.DialTimeout = 15 * time.Second
	}
	if err := cfg.validate(); err != nil {
		panic("simnet: " + err.Error())
	}
	return &Network{
		cfg:        cfg,
		links:      cfg.links(),
		hosts:      map[string]*Host{},
		circuits:   map[string]*circuit{},
		dialCounts: map[string]int{},
		shapes:     map[int]Shape{},
	}
}

func (cfg *Config) validate() error {
	switch {
	case cfg.Bandwidth < 0:
		return fmt.Errorf("bandwidth %d bytes/s is negative", cfg.Bandwidth)
	case !(cfg.Loss >= 0 && cfg.Loss <= 1):
		return fmt.Errorf("loss %v is not in 0..1", cfg.Loss)
	case !(cfg.Jitter >= 0):
		return fmt.Errorf("jitter %v is negative", cfg.Jitter)
	case cfg.LocalRTT < 0 || cfg.StallTimeout < 0 || cfg.DialTimeout < 0:
		return fmt.Errorf("a negative duration in %+v", *cfg)
	}
	return cfg.Matrix.CheckComplete()
}

func (cfg *Config) links() [][]*link {
	m := cfg.Matrix
	links := make([][]*link, len(m.Sites))
	for i, from := range m.Sites {
		links[i] = make([]*link, len(m.Sites))
		for j, to := range m.Sites {
			l := &link{from: from.Name, to: to.Name, delay: m.At(i, j) / 2}
			if i != j {
				l.rto = max(200*time.Millisecond, m.At(i, j)+m.At(j, i))
				l.bandwidth, l.loss, l.jitter = cfg.Bandwidth, cfg.Loss, cfg.Jitter
			} else if cfg.LocalRTT > 0 {
				l.delay = cfg.LocalRTT / 2
			}
			links[i][j] = l
		}
	}
	return links
}

// Matrix returns the network's latency matrix.
func (n *Network) Matrix() *wan.Matrix { return n.cfg.Matrix }

// Host returns the named host, creating it at site if it does not exist or has crashed. It panics if the
// site is not in the matrix, the host is running at another site, or the name is empty or contains a
// colon.
func (n *Network) Host(site, name string) *Host {
	i, err := n.cfg.Matrix.Index(site)
	if err != nil {
		panic("simnet: host " + name + ": " + err.Error())
	}
	if a, err := parseAddr(name + ":1"); err != nil || a.host == "" || a.host != name {
		panic(fmt.Sprintf("simnet: host name %q: want a name without a colon", name))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[name]; h != nil && !h.down {
		if h.siteIndex != i {
			panic(fmt.Sprintf("simnet: host %v is not at %s", h, site))
		}
		return h
	}
	h := &Host{net: n, name: name, siteIndex: i, listeners: map[string]*listener{}, packetConns: map[string]*packetConn{}}
	n.hosts[name] = h
	return h
}

// Close immediately closes both ends of every connection and unblocks all waiting calls. They return
// errors that wrap net.ErrClosed or, for Dial and Listen, syscall.ENETDOWN. The network has no goroutines,
// so nothing runs afterwards.
func (n *Network) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	for _, h := range n.hosts {
		for _, l := range h.listeners {
			l.close(time.Now())
		}
		for _, p := range h.packetConns {
			p.close()
		}
		h.cond.wake()
	}
	for _, c := range n.circuits {
		for _, e := range c.ends {
			e.terminate(net.ErrClosed)
		}
	}
	return nil
}

func (n *Network) resolve(address string) (addr, error) {
	a, err := parseAddr(address)
	if err != nil {
		return addr{}, err
	}
	if n.hosts[a.host] == nil {
		return addr{}, &net.DNSError{Err: "no such host", Name: a.host, IsNotFound: true}
	}
	return a, nil
}

// nextCircuitKey counts a dial from host to remote, and returns a unique key for the resulting circuit.
func (n *Network) nextCircuitKey(host string, remote addr) string {
	pair := host + ">" + remote.String()
	n.dialCounts[pair]++
	return fmt.Sprintf("%s#%09d", pair, n.dialCounts[pair])
}

// rng returns a random source for one flow, independent of all other flows.
func (n *Network) rng(flow, purpose string) *rand.Rand {
	sum := fnv.New64a()
	sum.Write([]byte(flow + "/" + purpose))
	return rand.New(rand.NewPCG(n.cfg.Seed, sum.Sum64()))
}

// connect creates a circuit and returns the dialing host's end.
func (n *Network) connect(key string, from *Host, local addr, to *Host, remote addr) *conn {
	forward, reverse := n.links[from.siteIndex][to.siteIndex], n.links[to.siteIndex][from.siteIndex]
	up := &stream{fwd: forward, rev: reverse, rng: n.rng(key, "up")}
	down := &stream{fwd: reverse, rev: forward, rng: n.rng(key, "down")}
	c := &circuit{net: n, key: key}
	a := &conn{circuit: c, host: from, local: local, remote: remote, in: down, out: up}
	b := &conn{circuit: c, host: to, local: remote, remote: local, in: up, out: down}
	a.peer, b.peer = b, a
	c.ends = [2]*conn{a, b}
	n.circuits[key] = c
	return a
}

// sortedCircuits returns the circuits sorted by key, so that bandwidth is allocated in a deterministic
// order after a heal.
func (n *Network) sortedCircuits() []*circuit {
	circuits := make([]*circuit, 0, len(n.circuits))
	for _, key := range slices.Sorted(maps.Keys(n.circuits)) {
		circuits = append(circuits, n.circuits[key])
	}
	return circuits
}
