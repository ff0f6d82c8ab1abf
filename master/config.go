package master

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Listener kinds that are passed to Config.Listen.
const (
	ListenSync = "sync" // for replicas, joining nodes and requests forwarded by other masters
	ListenRaft = "raft" // for Raft traffic between masters
)

// A Config configures a Master.
type Config struct {
	Dir     string         // holds master.db and raft/
	Node    *auth.NodeCert // certificate and key of this master
	CA      *auth.CA       // the cluster CA, which signs the certificates of joining nodes
	CAKey   []byte         // CA key as PKCS #8 DER, sent to joining masters; nil: no master can join through this one
	City    string         // location of the master, for its node record
	Country string         // ISO 3166 alpha-2, for the first site's record

	// Business supplies derived fields, rules and duplicate detection. It must be the same at every master.
	Business decide.MatchingBusiness

	Listen func(kind string) (net.Listener, error)                  // opens ListenSync or ListenRaft, without TLS
	Dial   func(ctx context.Context, addr string) (net.Conn, error) // connects to another master, without TLS

	SyncAddress string // advertised host:port of the sync listener
	RaftAddress string // advertised host:port of the Raft listener
	URL         string // canonical URL at which users reach this master; may be ""

	JoinedRaftAddress string // RaftAddress at the time this master joined; "" if unknown
	RaftHostDerived   bool   // the host of RaftAddress is only a default: the one that the cluster knows takes precedence

	Volatile  bool           // for tests: keeps the Raft log in memory and skips fsync, so the master cannot restart
	Protocol  uint16         // highest protocol version to negotiate and activate; default syncproto.MaxVersion; only tests set a higher one
	Gossip    *gossip.Config // nil disables gossip
	AuditHead func() string  // returns the tree head of this node's audit log as SIZE:ROOT; nil: no audit log

	// MissingBuiltins returns the requests that add this release's built-in definitions to a schema that lacks
	// them. If it is nil, none are added.
	MissingBuiltins func(*crm.Schema) []crm.Request

	// SendKeys sends a node the field encryption keys for the given territories, or for all territories if the
	// slice is nil. SendKeys is nil if this master has no keys.
	SendKeys func(ctx context.Context, c net.Conn, to crm.NodeID, territories []crm.TerritoryID) error
	// KeyFingerprint is as in syncserver.Config.
	KeyFingerprint func() uint64
	// ServeJobs handles a connection that another master opened with Master.DialJobs. It may be nil.
	ServeJobs func(context.Context, net.Conn)
	// ServeRenewal handles a connection whose protocol satisfies auth.IsRenewal. It may be nil.
	ServeRenewal func(context.Context, *tls.Conn)
	// ServeFleet handles a node's health report or WAN probe. If it is nil, these are ignored.
	ServeFleet func(ctx context.Context, c net.Conn, from crm.NodeID) error

	// OnDemand suits a master that is closed while it is idle: it keeps its files small, at some cost in write
	// throughput.
	OnDemand bool
	// GrowBytes is the step by which the Raft log and the database grow, unless OnDemand is set. 0: 64 and 16 MiB.
	GrowBytes int

	KeepDeleted time.Duration // minimum time for which deleted records stay restorable; default crm.DeletedRetention

	// ObserveClock, if set, receives the time in each Hello. It reports whether it has changed the time of Now.
	ObserveClock func(time.Time) (changed bool)

	Now     func() time.Time       // default time.Now
	Rand    io.Reader              // default crypto/rand
	Logger  *slog.Logger           // default: discards logs
	Metrics *Metrics               // default: unregistered metrics
	Tracer  *tracing.Tracer        // nil disables tracing
	tune    func(*raftnode.Config) // set only by tests, to inject faults into the Raft node
	Fatal   func(error)            // called when the master halts to protect its files, and must exit the process; if nil, Run returns the error
}

func (c Config) withDefaults() Config {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Rand == nil {
		c.Rand = rand.Reader
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.KeepDeleted = cmp.Or(c.KeepDeleted, crm.DeletedRetention)
	c.Protocol = cmp.Or(c.Protocol, syncproto.MaxVersion)
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

func (c Config) validate() error {
	switch {
	case c.Dir == "":
		return errors.New("config: Dir is empty")
	case c.Node == nil || c.CA == nil:
		return errors.New("config: Node and CA must be set")
	case c.Node.Identity.Role != auth.RoleMaster:
		return fmt.Errorf("config: the certificate has role %s, want master", c.Node.Identity.Role)
	case c.Business == nil:
		return errors.New("config: Business must be set")
	case c.Listen == nil || c.Dial == nil:
		return errors.New("config: Listen and Dial must be set")
	case c.SyncAddress == "" || c.RaftAddress == "":
		return errors.New("config: SyncAddress and RaftAddress must be set")
	case c.Protocol != 0 && c.Protocol < syncproto.MinVersion:
		return fmt.Errorf("config: protocol %d is older than %d, the oldest supported version", c.Protocol, syncproto.MinVersion)
	}
	return nil
}
