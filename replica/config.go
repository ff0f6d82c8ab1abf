package replica

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An ID identifies a node.
type ID struct {
	Cluster string
	Site    string // name of the site record
	Node    crm.NodeID
}

// A Config configures a Replica. Dir, ID, Dial and Masters are required.
type Config struct {
	Dir string // holds journal.db and base.db; must exist
	ID  ID

	Business decide.Business // derived fields and rules, the same as at the masters; required

	TLS  *tls.Config                                              // client TLS configuration; nil disables TLS, for tests
	Dial func(ctx context.Context, addr string) (net.Conn, error) // opens a transport to host:port
	// Masters returns the host:port of the masters to try, nearest first. Addresses learned from a master are tried
	// after these.
	Masters func() []string

	Protocol uint16 // newest protocol version to offer; default syncproto.MaxVersion, which only tests exceed

	Relay *Relay // nil if this node is not a relay

	Revocations Revocations // nil: restored masters are sent none

	// AuditHead returns the head of the node's audit log as SIZE:ROOT, or "" if the log is empty. The head is
	// reported to the masters. Nil means that there is no audit log.
	AuditHead func() string

	// Purge, if set, removes data stored outside the journal and the base for records that this node no longer
	// holds. It runs before the purge receipt is sent.
	Purge func(context.Context) error

	// ObserveClock, if set, receives each measurement of how far the upstream's clock is ahead. It reports whether it
	// has changed the time of Now.
	ObserveClock func(offset, rtt time.Duration) (changed bool)

	Now     func() time.Time // default time.Now
	Rand    io.Reader        // source of jitter; default crypto/rand
	Logger  *slog.Logger     // default: silent
	Metrics *Metrics         // default: not registered anywhere
	Tracer  *tracing.Tracer  // nil disables tracing
	Store   store.Options    // for the journal and the base; the Replica overrides the logger and the commit and sync-failure callbacks

	HeartbeatEvery time.Duration // heartbeat interval; a session ends after three intervals without data. Default 10 s
	BackoffMin     time.Duration // initial limit of the reconnect delay. Default 1 s, or BackoffMax if that is less
	BackoffMax     time.Duration // maximum reconnect delay. Default 60 s
	DialTimeout    time.Duration // how long dialing, TLS and the handshake may go without data; see flow.Conn. Default 10 s
	CompactEvery   time.Duration // minimum time between compactions after individual records were removed. Default 1 minute
	PartItems      int           // maximum catch-up items buffered in memory and written in one base transaction. Default 20,000
	SliceSize      int           // changed records and decided edits per journal transaction of a rebase, unless a local edit is waiting. Default 256
	KeepTail       time.Duration // how long a decided mutation is kept in case restored masters need it. Default 14 days

	// SavedAsOf is when the data was last current before this start, or zero. Reads report it until the node has caught
	// up, but it never satisfies a bound on staleness.
	SavedAsOf time.Time
}

func (c Config) withDefaults() Config {
	if c.ObserveClock == nil {
		c.ObserveClock = func(_, _ time.Duration) bool { return false }
	}
	setDefault(&c.HeartbeatEvery, 10*time.Second)
	setDefault(&c.BackoffMax, time.Minute)
	setDefault(&c.BackoffMin, min(time.Second, c.BackoffMax))
	setDefault(&c.DialTimeout, 10*time.Second)
	setDefault(&c.CompactEvery, time.Minute)
	setDefault(&c.KeepTail, DefaultKeepTail)
	c.Protocol = cmp.Or(c.Protocol, syncproto.MaxVersion)
	c.PartItems = cmp.Or(c.PartItems, defaultPartItems)
	c.SliceSize = cmp.Or(c.SliceSize, defaultSliceSize)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Rand == nil {
		c.Rand = rand.Reader
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

func setDefault(d *time.Duration, to time.Duration) {
	if *d == 0 {
		*d = to
	}
}

func (c Config) validate() error {
	switch {
	case c.Dir == "":
		return errors.New("config: Dir is empty")
	case c.ID.Cluster == "" || c.ID.Site == "" || c.ID.Node == 0:
		return errors.New("config: ID needs cluster, site and node")
	case c.Business == nil:
		return errors.New("config: Business must be set")
	case c.Dial == nil || c.Masters == nil:
		return errors.New("config: Dial and Masters must be set")
	case c.Protocol != 0 && c.Protocol < syncproto.MinVersion:
		return errors.New("config: Protocol is older than the oldest version that this binary supports")
	case c.PartItems < 0 || c.SliceSize < 0:
		return errors.New("config: PartItems or SliceSize is negative")
	case c.HeartbeatEvery < 0 || c.BackoffMin < 0 || c.BackoffMax < c.BackoffMin || c.DialTimeout < 0 || c.CompactEvery < 0 || c.KeepTail < 0:
		return errors.New("config: a duration is negative, or BackoffMax is below BackoffMin")
	}
	return c.Relay.validate()
}

func (c *Config) randomDelay(maxDelay time.Duration) time.Duration {
	var b [8]byte
	if _, err := c.Rand.Read(b[:]); err != nil {
		return maxDelay
	}
	return time.Duration(binary.BigEndian.Uint64(b[:]) % uint64(maxDelay+1))
}
