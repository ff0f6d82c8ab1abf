package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Gossip is this node's membership in the cluster's gossip pool.
type Gossip struct {
	cfg           Config
	memberlistCfg *memberlist.Config
	transport     *PacketTransport
	members       *memberTable
	stats         counters

	coordinates *coordinates

	mu              sync.Mutex // protects what follows; never held while calling memberlist
	ownAnnouncement announcement
	list            protocol // nil until Run
	startedOrClosed bool     // Run or Close was called
}

// Open validates cfg and binds the sockets, unless cfg provides a transport. It starts no goroutines: call
// either Run or Close, once. If Open fails, the caller still owns cfg.Transport.
func Open(cfg Config) (*Gossip, error) {
	if err := cfg.applyDefaultsAndValidate(); err != nil {
		return nil, fmt.Errorf("open gossip: %w", err)
	}
	transport := cfg.Transport
	if transport == nil {
		var err error
		if transport, err = cfg.listen(); err != nil {
			return nil, fmt.Errorf("open gossip: %w", err)
		}
	}
	g := &Gossip{
		cfg:             cfg,
		memberlistCfg:   cfg.memberlistConfig(),
		transport:       transport,
		members:         newMemberTable(),
		ownAnnouncement: announcement{Meta: cfg.Meta, GossipAddr: transport.advertise},

		coordinates: newCoordinates(),
	}
	if err := g.ownAnnouncement.validate(); err != nil {
		if cfg.Transport == nil {
			_ = transport.Shutdown()
		}
		return nil, fmt.Errorf("open gossip: %w", err)
	}
	var err error
	if g.memberlistCfg.Keyring, err = newKeyring(cfg.Key); err != nil { // the key length was validated above
		panic("gossip: " + err.Error())
	}
	g.memberlistCfg.Transport = transport
	g.memberlistCfg.Logger = cfg.memberlistLogger(&logBridge{logger: cfg.Logger, stats: &g.stats, members: g.members})
	delegate{g}.install(g.memberlistCfg)
	return g, nil
}

var errAlreadyRun = errors.New("run gossip: already run or closed")

// Run joins the cluster and stays in it until ctx ends. It then leaves the cluster, closes the transport
// and returns nil once all goroutines have ended. Leaving takes at most eight gossip intervals (4 s with
// WAN, 1.6 s with LAN). Unless Config.SkipProbeWait is set, Run then waits for any probe in progress: one probe
// interval times (HealthScore + 1). Calling Run twice is an error.
func (g *Gossip) Run(ctx context.Context) error {
	list, err := g.start()
	if err != nil {
		return err
	}
	var joinLoop sync.WaitGroup
	joinLoop.Go(func() { g.keepJoined(ctx, list) })
	<-ctx.Done()

	g.leave(list)
	g.members.stopUpdates()
	err = list.Shutdown() // closes every stream, which aborts any join in progress
	joinLoop.Wait()
	g.waitForMemberlistExit(list)
	if err != nil {
		return fmt.Errorf("stop gossip: %w", err)
	}
	return nil
}

func (g *Gossip) start() (protocol, error) {
	if !g.markStartedOrClosed() {
		return nil, errAlreadyRun
	}
	g.transport.start()
	list, err := memberlist.Create(g.memberlistCfg)
	if err != nil {
		_ = g.transport.Shutdown()
		return nil, fmt.Errorf("start gossip: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.list = list
	return list, nil
}

// markStartedOrClosed records a call to Run or Close, and reports whether it is the first.
func (g *Gossip) markStartedOrClosed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	first := !g.startedOrClosed
	g.startedOrClosed = true
	return first
}

// Close releases the sockets of a Gossip that will not be run. After Run it does nothing.
func (g *Gossip) Close() error {
	if !g.markStartedOrClosed() {
		return nil
	}
	return g.transport.Shutdown()
}

// leave notifies the other nodes that this one is leaving. memberlist does not report whether a node died
// or left, so the leaving flag is announced first.
func (g *Gossip) leave(list protocol) {
	timeout := 4 * g.memberlistCfg.GossipInterval
	g.mu.Lock()
	g.ownAnnouncement.Leaving = true
	g.mu.Unlock()
	if err := list.UpdateNode(timeout); err != nil {
		g.cfg.Logger.Debug("gossip: leave announcement did not reach all nodes", "err", err)
	}
	if err := list.Leave(timeout); err != nil {
		g.cfg.Logger.Debug("gossip: leave message did not reach all nodes", "err", err)
	}
}

// waitForMemberlistExit waits until memberlist's goroutines have ended. Shutdown stops all of them
// immediately except the prober, which finishes its current probe, and those waiting to report a failed
// indirect probe. Both end within the interval of a probe that started just before Shutdown.
func (g *Gossip) waitForMemberlistExit(list protocol) {
	if known, _ := g.members.counts(g.cfg.Name); g.cfg.SkipProbeWait || known == 0 {
		return
	}
	<-time.After(g.memberlistCfg.ProbeInterval * time.Duration(list.GetHealthScore()+1))
}

func (g *Gossip) currentAnnouncement() announcement {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ownAnnouncement
}

// Members returns the known nodes, including this one, sorted by ID. Nodes that died or left stay listed
// for a day. The list is empty before Run and no longer changes after Run returns.
func (g *Gossip) Members() []Member { return g.members.list() }

// Changes returns a channel that is signaled when Members changes in anything but an RTT. Signals are
// coalesced. The channel is never closed.
func (g *Gossip) Changes() <-chan struct{} { return g.members.changed }

// RTT returns the smoothed round-trip time to a node, or false if that node has not yet answered a direct
// probe.
func (g *Gossip) RTT(node uint32) (time.Duration, bool) { return g.members.rtt(nodeName(node)) }

// HealthScore returns how well this node keeps up with the protocol, from 0 (healthy) to 7. The score
// rises when probes or replies are late or lost. It is 0 before Run.
func (g *Gossip) HealthScore() int {
	g.mu.Lock()
	list := g.list
	g.mu.Unlock()
	if list == nil {
		return 0
	}
	return list.GetHealthScore()
}

// Address returns the address that this node advertises for gossip.
func (g *Gossip) Address() string { return g.transport.advertise }

// Stats returns the counts of dropped input and errors since Open.
func (g *Gossip) Stats() Stats {
	return Stats{
		DecryptFailures: g.stats.decryptFailures.Load(),
		LabelMismatches: g.stats.labelMismatches.Load(),
		MetaRejected:    g.stats.metaRejected.Load(),
		NameConflicts:   g.stats.nameConflicts.Load(),
		StreamsRefused:  g.transport.refusedStreams.Load(),
		Errors:          g.stats.errors.Load(),
	}
}

// protocol is the part of [memberlist.Memberlist] that a Gossip uses. With the concrete type, the compiler would
// generate its generic B-tree again for each package that can reach a Gossip.
type protocol interface {
	Join(addrs []string) (int, error)
	UpdateNode(timeout time.Duration) error
	Leave(timeout time.Duration) error
	Shutdown() error
	Ping(node string, addr net.Addr) (time.Duration, error)
	GetHealthScore() int
}
