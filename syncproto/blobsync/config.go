package blobsync

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// Config holds the dependencies of a Replicator. With only Dir, it is a single master that must not Run or Serve.
type Config struct {
	Dir     blob.Dir   // holds partial blobs and a replica's list of uploads
	Store   blob.Store // nil: Dir
	Shared  bool       // all masters use the same Store, so a blob is acknowledged once it is there
	Replica bool       // the node is a replica or a relay

	Records Records
	// Cluster returns the node's current view of the cluster. It must not use the network.
	Cluster func() (Cluster, error)
	// Access returns what another node may do now, or an error if it is not a member.
	Access func(crm.NodeID) (Access, error)
	// Dial connects to a peer, which calls [Replicator.Serve]. The connection must wrap a [flow.Conn].
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Resendable returns the owners of the blobs that a replica may have to send again after a restore.
	Resendable func() (map[crm.RecordID]bool, error)
	// KeepUploads is how long after its acknowledgment a replica's cache keeps an upload, so that a backup has it first.
	KeepUploads time.Duration
	// Retained returns blobs to keep although no record refers to them. It may be nil.
	Retained func(context.Context) ([]blob.ID, error)
	// OnCorrupt is called when a stored blob is found corrupt. It may be nil.
	OnCorrupt func()
	// MaxFileAge limits the age that a file's modification time implies, in case the system clock was wrong. It may be nil.
	MaxFileAge func() time.Duration

	Logger *slog.Logger // nil: slog.Default
}

func (c *Config) age(modTime time.Time) time.Duration {
	if c.MaxFileAge == nil {
		return time.Since(modTime)
	}
	return min(time.Since(modTime), c.MaxFileAge())
}

// Records gives unrestricted access to the records of a master or replica.
type Records interface {
	Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error)
	Subscribe(context.Context) <-chan crm.Change
}

// A Position is a point in the masters' order of edits.
type Position struct {
	Timeline uint64
	Rev      crm.Rev
}

// A Cluster is a node's view of its peers and of its own progress.
type Cluster struct {
	// Position is that of the node's records. It is zero while they are incomplete, as during a bootstrap.
	Position
	// Peers holds the other masters of a master. A connected replica has its upstream under the key 0.
	Peers map[crm.NodeID]Peer
	// Quorum is the number of voters among Peers that must have a blob before it is acknowledged.
	Quorum int

	PendingEdits bool // the masters have not decided all edits of this replica
	Backlog      bool // many edits are on the link, so blobs must yield
}

// A Peer is a node with which this one exchanges blobs.
type Peer struct {
	Addr  string
	Voter bool
}

// Access describes what another node may do.
type Access struct {
	Master      bool                  // it may read and write every blob; the other fields are not used
	Territories []crm.TerritoryID     // it may read and write the blobs of the records in these
	ActsFor     func(crm.NodeID) bool // it may also write the blobs that these nodes attached
}

// Status describes the transfers of a node.
type Status struct {
	Upload, Download Backlog
	// Waiting is what cannot move although the link works: content that no peer has yet, and uploads whose edit
	// the masters have not accepted.
	Waiting        Backlog
	Sent, Received int64 // bytes of content since the start
	LastError      error // nil if content has moved since, or if nothing is left
}

// A Backlog is an amount of content that has yet to move.
type Backlog struct {
	Files int
	Bytes int64
}

// A State says where a blob is.
type State string

// The states of a blob, as the API spells them.
const (
	Available     State = "available"      // this node has it, and has nothing to upload
	Uploading     State = "uploading"      // the masters do not have it yet
	NotDownloaded State = "not_downloaded" // this node does not have it
)
