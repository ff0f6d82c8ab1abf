package probe

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// Settings are what an admin chooses.
type Settings struct {
	Every    time.Duration       `yaml:"every"`    // between two rounds of probes; 0s: only when somebody asks
	Networks map[string][]string `yaml:"networks"` // of clients, as 10.2.0.0/16, by site or city
}

// DefaultEvery is the time between rounds that the traffic budget is stated for.
const DefaultEvery = 30 * time.Minute

// Validate names the first setting that cannot be.
func (s Settings) Validate() error {
	if s.Every != 0 && s.Every < time.Second {
		return fmt.Errorf("every is %s: give 1s or more, or 0s to probe only when asked", s.Every)
	}
	_, err := s.networks()
	return err
}

type network struct {
	netip.Prefix
	location string
}

// networks returns the clients' networks, the narrowest first.
func (s Settings) networks() (out []network, err error) {
	for _, location := range slices.Sorted(maps.Keys(s.Networks)) {
		if !wan.ValidLocation(location) {
			return nil, fmt.Errorf("networks: %q is not the name of a site or city", location)
		}
		for _, text := range s.Networks[location] {
			prefix, err := netip.ParsePrefix(text)
			if err != nil {
				return nil, fmt.Errorf("networks of %s: %q is not a network such as 10.2.0.0/16", location, text)
			}
			out = append(out, network{prefix, location})
		}
	}
	slices.SortStableFunc(out, func(a, b network) int { return b.Bits() - a.Bits() })
	return out, nil
}

// A Peer is a node of the cluster.
type Peer struct {
	Location string `json:"location"`
	Master   bool   `json:"master,omitempty"`
	Sync     string `json:"sync,omitempty"` // address of a master or relay

	Territories []string `json:"territories,omitempty"` // that its site is granted
}

// mayServe reports whether a relay may have the other node below it. Any branch can call itself a relay, but only
// admins grant territories.
func (relay Peer) mayServe(other Peer) bool {
	return !other.Master && !slices.ContainsFunc(other.Territories, func(code string) bool { return !slices.Contains(relay.Territories, code) })
}

// A Directory is what the cluster's records say of who stands where.
type Directory struct {
	Nodes map[uint32]Peer   `json:"nodes"` // that are not removed, this one too
	Sites map[string]string `json:"sites"` // locations by the name of a site
}

// Gossip is the UDP side of a node, as package gossip has it.
type Gossip interface {
	Knows(node uint32) bool
	Ping(node uint32) (time.Duration, error)
	Estimate(a, b uint32) (time.Duration, bool)
}

// Config says where a Prober stands. All fields but Gossip must be set.
type Config struct {
	Settings
	Node      uint32
	Directory func(ctx context.Context) (Directory, error)
	Uplinks   func(ctx context.Context) []string                       // sync addresses: of the node above, or of the other masters
	Dial      func(ctx context.Context, addr string) (net.Conn, error) // an authenticated connection to a node's [Prober.Answer]
	Gossip    Gossip                                                   // nil: no UDP echoes and no estimates

	File    string                            // where what is known outlives the process
	Replace func(path string, b []byte) error // writes it whole or not at all

	Registry prometheus.Registerer
	RTT      prometheus.ObserverVec // wan_rtt_seconds, which sessions feed too
	Now      func() time.Time
	Logger   *slog.Logger
}

// A Prober measures for one node. Any goroutine may use it.
type Prober struct {
	cfg     Config
	demand  *counter
	metrics *metrics
	turn    chan struct{} // capacity 1; full while a round runs, so that rounds do not measure each other
	saving  sync.Mutex    // held while the file is written; taken before mu
	reading sync.Mutex    // held while a report is decoded, which a made-up one can blow up a hundredfold; taken before mu

	mu       sync.Mutex // protects what follows
	known    state
	beacons  map[string][]time.Duration // the last round trips of browsers, by location
	matrix   *wan.Matrix                // of known; nil after a change
	matrixAt time.Time
}

// Open returns a Prober with what its file holds. A file that cannot be read is logged and begun anew.
func Open(cfg Config) (*Prober, error) {
	networks, err := cfg.networks()
	if err != nil {
		return nil, err
	}
	p := &Prober{cfg: cfg, demand: &counter{networks: networks}, turn: make(chan struct{}, 1), beacons: map[string][]time.Duration{}}
	if err := p.load(); err != nil {
		cfg.Logger.Warn("earlier measurements of the WAN cannot be read; it is measured anew", "file", cfg.File, "error", err)
	}
	return p, p.register()
}

// Run makes rounds until ctx ends. The first ones come sooner, for a new node has nothing to show.
func (p *Prober) Run(ctx context.Context) error {
	if p.cfg.Every == 0 {
		return nil
	}
	for pause := p.cfg.Every / 32; ; pause = min(2*pause, p.cfg.Every) {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause + pause/1000*time.Duration(p.cfg.Node%100)): // nodes that start together drift apart
		}
		if err := p.round(ctx, scheduled); err != nil {
			p.cfg.Logger.Debug("the WAN was not probed", "error", err)
		}
	}
}

// directory reads who stands where, and forgets what is about nodes that are gone or is too old.
func (p *Prober) directory(ctx context.Context) (Directory, error) {
	dir, err := p.cfg.Directory(ctx)
	if err == nil {
		p.change(func(s *state) {
			s.Directory = dir
			s.forget(p.cfg.Now())
		})
	}
	return dir, err
}

func (p *Prober) change(fn func(*state)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fn(&p.known)
	p.matrix = nil
}
