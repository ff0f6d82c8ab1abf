package gossip

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/tradepost-crm/tradepost/internal/traffic"
)

// KeySize is the length of a cluster's gossip key in bytes (AES-256).
const KeySize = 32

// A Preset is a set of timings for one kind of network.
type Preset int

const (
	// WAN is for nodes in different locations: a probe every 5 s with a 3 s timeout. It is the default.
	WAN Preset = iota
	// LAN is for nodes in one building or region: a probe every second with a 500 ms timeout.
	LAN
)

// Config identifies this node and sets how it reaches the others.
type Config struct {
	// Name must be "node-" followed by Meta.Node in decimal, which is also the default.
	Name string
	// Meta is the metadata to announce.
	Meta Meta
	// Key is the initial encryption key, KeySize bytes; required. See Gossip.SetKeys.
	Key []byte
	// Label is the cluster ID, 1 to 255 bytes. Nodes with a different label are ignored.
	Label string
	// Preset chooses the timings.
	Preset Preset

	// Transport carries packets and streams; nil means UDP and TCP on Bind. Run takes ownership of it and
	// shuts it down.
	Transport *PacketTransport
	// Bind is the host:port to listen on if Transport is nil; port 0 takes any
	// port that is free for both protocols.
	Bind string
	// Advertise is the IP:port that others use to reach this node if Transport
	// is nil; empty means Bind, which must then name one IP.
	Advertise string
	// Traffic, if set, counts the traffic of the sockets that are opened if Transport is nil.
	Traffic *traffic.Counter

	// Seeds returns the addresses to join. It is called once a minute to heal partitions, and at first
	// more often while no other node is known. It may be nil for a node that only waits to be joined.
	Seeds func(ctx context.Context) []string

	// SkipProbeWait lets Run return as soon as the sockets are closed, without waiting for memberlist's last
	// probe to time out (up to one probe interval, longer if the node is unhealthy). It is for a process about
	// to exit.
	SkipProbeWait bool

	// Logger receives the messages of memberlist and of this package; nil means slog.Default.
	Logger *slog.Logger
}

// applyDefaultsAndValidate fills in defaults and returns an error for the first invalid field.
func (c *Config) applyDefaultsAndValidate() error {
	if c.Name == "" {
		c.Name = nodeName(c.Meta.Node)
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	switch {
	case c.Name != nodeName(c.Meta.Node):
		return fmt.Errorf("name %q is not %q", c.Name, nodeName(c.Meta.Node))
	case len(c.Key) != KeySize:
		return fmt.Errorf("key has %d bytes, want %d", len(c.Key), KeySize)
	case c.Label == "" || len(c.Label) > memberlist.LabelMaxSize:
		return fmt.Errorf("label has %d bytes, want 1 to %d", len(c.Label), memberlist.LabelMaxSize)
	case c.Preset != WAN && c.Preset != LAN:
		return fmt.Errorf("unknown preset %d", c.Preset)
	case c.Transport == nil && c.Bind == "":
		return errors.New("a transport or a bind address is required")
	}
	return c.Meta.validate()
}

// listen opens TCP and UDP sockets on c.Bind and returns a transport that uses them.
func (c *Config) listen() (*PacketTransport, error) {
	advertise := c.Advertise
	if advertise != "" {
		ap, err := netip.ParseAddrPort(advertise)
		if err != nil || ap.Port() == 0 || ap.Addr().IsUnspecified() {
			return nil, fmt.Errorf("advertised address %q is not a reachable IP:port", advertise)
		}
	}
	pc, l, err := bindBoth(c.Bind)
	if err != nil {
		return nil, err
	}
	if advertise == "" {
		advertise = l.Addr().String()
	}
	if ap, err := netip.ParseAddrPort(advertise); err != nil || ap.Addr().IsUnspecified() {
		pc.Close()
		l.Close()
		return nil, fmt.Errorf("bound to %s: an advertise address is required", c.Bind)
	}
	dialer := net.Dialer{}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", addr)
	}
	if c.Traffic != nil {
		pc, l, dial = c.Traffic.PacketConn(pc), c.Traffic.Listener(l), c.Traffic.Dialer(dial)
	}
	return NewPacketTransport(pc, l, dial, advertise), nil
}

// bindBoth listens on one port with TCP and UDP. A port that the kernel picked for TCP may be in use for
// UDP, so it retries a few times.
func bindBoth(addr string) (net.PacketConn, net.Listener, error) {
	const tries = 10
	var lastErr error
	for range tries {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return nil, nil, err
		}
		pc, err := net.ListenPacket("udp", l.Addr().String())
		if err == nil {
			return pc, l, nil
		}
		l.Close()
		lastErr = err
	}
	return nil, nil, lastErr
}

// memberlistConfig returns memberlist's preset with our overrides.
func (c *Config) memberlistConfig() *memberlist.Config {
	conf := memberlist.DefaultWANConfig()
	if c.Preset == LAN {
		conf = memberlist.DefaultLANConfig()
	}
	conf.Name = c.Name
	conf.Label = c.Label

	conf.TCPTimeout = 10 * time.Second          // a state exchange is a few round trips, even by satellite
	conf.UDPBufferSize = 1200                   // fits a tunnel over an IPv6 path (MTU 1280) unfragmented
	conf.DeadNodeReclaimTime = 30 * time.Second // a dead node may come back on another address
	return conf
}

// memberlistLogger returns the logger for memberlist, which writes its messages to c.Logger through the
// bridge b.
func (c *Config) memberlistLogger(b *logBridge) *log.Logger { return log.New(b, "", 0) }

func nodeName(node uint32) string { return fmt.Sprintf("node-%d", node) }
