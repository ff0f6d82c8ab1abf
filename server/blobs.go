package server

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// backlogBytes is the size of the outbox from which file transfers yield to edits.
const backlogBytes = 16 << 10

// missingCheckInterval is how often the leader looks for missing content, and how long that must have been missing.
const missingCheckInterval = time.Minute

// A blobNode adapts a node to package blobsync.
type blobNode struct{ *Node }

// open creates the node's replicator. It does not access the bucket, so a master can start while that is down.
func (n blobNode) open() (err error) {
	c, bucket := n.config(), datadir.BucketOf(n.settings, n.id)
	if c.Store, err = datadir.OpenBlobs(n.settings.Dir, bucket, n.configuredNetworks()); err != nil {
		return err
	}
	damage := meter.Counter("file_damage_total", "Corrupt or truncated files found by scrubs, checks and reads.")
	n.registry.MustRegister(damage)
	c.Shared, c.OnCorrupt = bucket.Bucket != "", damage.Inc
	n.blobs = blobsync.New(c)
	return datadir.SaveBucket(n.settings.Dir, bucket)
}

// moveToBucket moves the content that a master stored before it had a bucket.
func (n blobNode) moveToBucket(ctx context.Context) error {
	bucket, ok := n.blobs.Store().(*s3blob.Store)
	for ; ok; ok = concurrency.Sleep(ctx, time.Minute) {
		moved, err := bucket.MoveLocal(ctx)
		if moved > 0 {
			n.log().Info("moved file content to the bucket", "bucket", bucket.String(), "files", moved)
		}
		if err == nil || ctx.Err() != nil {
			break
		}
		n.log().Warn("failed to move file content to the bucket; will retry", "error", err)
	}
	return nil
}

// markMissing makes the leader mark the files whose content will not arrive, until ctx ends. That is the case if the
// branch at which a file was attached has since reported that it has nothing to send, or if there is no such branch.
func (n blobNode) markMissing(ctx context.Context) error {
	startedAt := n.env.Now() // an earlier report may be from before a restore
	for suspected := map[blob.ID]bool{}; concurrency.Sleep(ctx, missingCheckInterval); {
		earlier := suspected
		if suspected = map[blob.ID]bool{}; !n.master.Leading() {
			continue
		}
		members, err := n.master.Membership()
		isLost := func(id blob.ID, attached crm.Stamp) bool {
			author := members.Nodes[attached.Node]
			isBranch := author.Active && author.Role == auth.RoleReplica
			suspected[id] = !isBranch || n.nodeReports.UpToDateRev(attached.Node, startedAt) >= attached.Rev
			return suspected[id] && earlier[id]
		}
		if err == nil {
			caller := app.Caller{Actor: app.ClusterActor, Channel: app.System}
			err = records.MarkMissing(ctx, &app.Call{App: n.app, Caller: caller, Consistency: app.Local}, isLost)
		}
		if err != nil && ctx.Err() == nil {
			n.log().Warn("failed to check for missing file content; will retry", "error", err)
		}
	}
	return nil
}

func (n blobNode) config() blobsync.Config {
	c := blobsync.Config{
		Dir: datadir.Blobs(n.settings.Dir), Records: n.backend(), Logger: n.log(),
		Cluster: n.masterCluster, Access: n.access, KeepUploads: replica.DefaultKeepTail,
		Retained: n.retained, MaxFileAge: n.clock.PlausibleFor,
	}
	if n.replica != nil {
		c.Replica, c.Cluster = true, n.replicaCluster
		c.Resendable = func() (map[crm.RecordID]bool, error) { return n.replica.ResendableBlobs() }
	}
	clientTLS := auth.ClientTLS(n.cert, n.ca, n.env.Now, expectUpstream(n.Node), auth.ALPNBlob)
	c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return peer.Dial(ctx, n.env.Dial, addr, clientTLS)
	}
	return c
}

func (n blobNode) retained(ctx context.Context) ([]blob.ID, error) {
	if n.jobs == nil { // a node without HTTP runs no jobs
		return n.plugins.Packages(), nil
	}
	ids, err := n.jobs.RetainedBlobs(ctx)
	return append(ids, n.plugins.Packages()...), err
}

func (n blobNode) replicaCluster() (blobsync.Cluster, error) {
	s := n.replica.Status()
	c := blobsync.Cluster{Quorum: 1, PendingEdits: s.Outbox.Entries > 0}
	if s.Cursor > 0 && !s.SwitchingTimeline {
		c.Position = blobsync.Position{Timeline: s.Timeline, Rev: s.Cursor}
	}
	if s.Connected {
		c.Peers = map[crm.NodeID]blobsync.Peer{0: {Addr: s.Master, Voter: true}}
		c.Backlog = s.TargetRev > 0 || s.Outbox.Bytes > backlogBytes
	}
	return c, nil
}

// masterCluster takes the voters from the Raft configuration, so that content has the same quorum as an edit.
func (n blobNode) masterCluster() (c blobsync.Cluster, err error) {
	members, err := n.master.Membership()
	if err != nil {
		return c, err
	}
	masters, err := n.master.ListPeers(context.Background())
	if err != nil {
		return c, err
	}
	s := n.master.Status()
	c.Position, c.Peers = blobsync.Position{Timeline: s.Timeline, Rev: s.Revision}, map[crm.NodeID]blobsync.Peer{}
	voters, ownVote := 0, 0
	for _, m := range masters {
		votes := m.Suffrage == "voter"
		if votes {
			voters++
		}
		if m.Node() != n.id.Node {
			c.Peers[m.Node()] = blobsync.Peer{Addr: members.Nodes[m.Node()].SyncAddr, Voter: votes}
		} else if votes {
			ownVote = 1
		}
	}
	c.Quorum = voters/2 + 1 - ownVote
	return c, nil
}

func (n blobNode) access(id crm.NodeID) (a blobsync.Access, err error) {
	var membership func() (*syncserver.Membership, error)
	if n.replica != nil {
		membership = n.replica.Membership
	} else {
		membership = n.master.Membership
	}
	members, err := membership()
	if err != nil {
		return a, err
	}
	node := members.Nodes[id]
	if !node.Active || n.replica != nil && !members.MayServe(n.id.Node, id) {
		return a, &crm.Error{Code: crm.CodeForbidden, Message: fmt.Sprintf("node %d does not serve node %d", n.id.Node, id)}
	}
	a.Master, a.Territories = node.Role == auth.RoleMaster, []crm.TerritoryID{crm.Shared}
	for _, g := range members.Sites[node.Site].Grants {
		a.Territories = append(a.Territories, g.Territory)
	}
	a.ActsFor = func(author crm.NodeID) bool { return author == id || members.MayServe(id, author) }
	return a, nil
}
