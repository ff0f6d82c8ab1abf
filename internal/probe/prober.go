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

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Settings are the probe options in the configuration file.
type Settings struct {
	Every    time.Duration       `yaml:"every"`    // interval between probe rounds; 0s probes only on demand
	Networks map[string][]string `yaml:"networks"` // client networks, such as 10.2.0.0/16, by site or city
}

// DefaultEvery is the default interval between rounds. The documented traffic budget assumes it.
const DefaultEvery = 4 * time.Hour

// Validate returns an error for the first invalid setting.
func (s Settings) Validate() error {
	if s.Every != 0 && s.Every < time.Second {
		return fmt.Errorf("every is %s: must be at least 1s, or 0s to probe only on demand", s.Every)
	}
	_, err := s.networks()
	return err
}

type network struct {
	netip.Prefix
	location string
}

// networks returns the client networks, longest prefix first.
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
	SyncAddr string `json:"sync,omitempty"` // address of the sync port; "" unless the node is a master or relay

	Territories []string `json:"territories,omitempty"` // codes of the territories granted to the node's site
}

// mayServe reports whether the relay may serve the other node. Any replica can claim to be a relay, so
// this checks territories, which only admins can grant.
func (relay Peer) mayServe(other Peer) bool {
	return !other.Master && !slices.ContainsFunc(other.Territories, func(code string) bool { return !slices.Contains(relay.Territories, code) })
}

// A Directory holds the locations of nodes and sites, taken from the cluster's records.
type Directory struct {
	Nodes map[uint32]Peer   `json:"nodes"` // all active nodes, including this one
	Sites map[string]string `json:"sites"` // location by site name
}

// Gossip provides UDP pings and RTT estimates. Package gossip implements it.
type Gossip interface {
	Knows(node uint32) bool
	Ping(node uint32) (time.Duration, error)
	EstimateRTT(a, b uint32) (time.Duration, bool)
}

// Config configures a Prober. All fields except Gossip and Busy are required.
type Config struct {
	Settings
	Node          uint32
	LoadDirectory func(ctx context.Context) (Directory, error)
	Uplinks       func(ctx context.Context) []string // sync addresses of the upstream node, or of the other masters
	// Dial opens an authenticated connection to a node's [Prober.Serve], which fails if it stalls.
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Gossip Gossip      // nil: no UDP echoes and no estimates
	Busy   func() bool // reports whether sync needs the link, which postpones scheduled rounds

	StateFile       string                            // path of the persisted state
	WriteFileAtomic func(path string, b []byte) error // writes the file atomically

	Registry     prometheus.Registerer
	RTTHistogram prometheus.ObserverVec // wan_rtt_seconds, shared with sync sessions
	Now          func() time.Time
	Logger       *slog.Logger
}

// A Prober measures the WAN from one node. It is safe for concurrent use.
type Prober struct {
	cfg      Config
	demand   *demandCounter
	metrics  *metrics
	roundSem chan struct{} // capacity 1; held during a round, so that rounds do not skew each other
	saveMu   sync.Mutex    // held while the file is written; taken before mu
	decodeMu sync.Mutex    // held while decoding a report, as a crafted one can expand 100 times in memory; taken before mu

	mu          sync.Mutex // protects what follows
	state       state
	browserRTTs map[string][]time.Duration // recent browser RTT samples, by location
	matrix      *wan.Matrix                // cached from state; nil after a change
	matrixAt    time.Time
}

// Open returns a Prober with the state from its file. If the file is unreadable, it logs a warning and
// starts empty.
func Open(cfg Config) (*Prober, error) {
	networks, err := cfg.networks()
	if err != nil {
		return nil, err
	}
	p := &Prober{cfg: cfg, demand: &demandCounter{networks: networks}, roundSem: make(chan struct{}, 1), browserRTTs: map[string][]time.Duration{}}
	if err := p.load(); err != nil {
		cfg.Logger.Warn("cannot read saved WAN measurements; starting without them", "file", cfg.StateFile, "error", err)
	}
	return p, p.registerMetrics()
}

// Run performs probe rounds until ctx ends. The first intervals are shorter, because a new node has no
// measurements yet.
func (p *Prober) Run(ctx context.Context) error {
	if p.cfg.Every == 0 {
		return nil
	}
	first := min(p.cfg.Every/32, time.Minute)
	for pause, interval := first, first; ; {
		select {
		case <-ctx.Done():
			if err := p.save(); err != nil { // the demand counted since the last round
				p.cfg.Logger.Warn("cannot save WAN measurements", "error", err)
			}
			return nil
		case <-time.After(pause + pause/1000*time.Duration(p.cfg.Node%100)): // desynchronize nodes that start together
		}
		if p.cfg.Busy != nil && p.cfg.Busy() {
			pause = first
			continue
		}
		interval = min(8*interval, p.cfg.Every)
		pause = interval
		if err := p.runRound(ctx, scheduledBudget); err != nil {
			p.cfg.Logger.Debug("WAN probe round failed", "error", err)
		}
	}
}

// reloadDirectory reads and returns the current Directory. It also prunes expired data and data about
// removed nodes.
func (p *Prober) reloadDirectory(ctx context.Context) (Directory, error) {
	dir, err := p.cfg.LoadDirectory(ctx)
	if err == nil {
		p.updateState(func(s *state) {
			s.Directory = dir
			s.prune(p.cfg.Now())
		})
	}
	return dir, err
}

func (p *Prober) updateState(fn func(*state)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fn(&p.state)
	p.matrix = nil
}
