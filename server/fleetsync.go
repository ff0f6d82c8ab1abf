package server

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// The status exchange runs over auth.ALPNFleet. The client sends its own status and that of its downstream
// nodes, and the server responds with the status of all nodes that it knows. Each message is a gzipped
// JSON array of status reports.

const (
	// exchangeTimeout bounds one exchange.
	exchangeTimeout = 20 * time.Second
	// maxExchangeSize is the maximum size of one message, in bytes of JSON.
	maxExchangeSize = 8 << 20
	// maxReportSize is the maximum size of one report, in bytes of JSON. Larger reports are dropped to keep
	// forwarded messages small.
	maxReportSize = 4 << 10
)

// A fleetSync exchanges status reports with other nodes.
type fleetSync struct{ node *Node }

// Run reports this node's status to the upstream node or to the other masters, until ctx ends.
func (f *fleetSync) Run(ctx context.Context) error {
	n := f.node
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, nil, auth.ALPNFleet)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var lastExchange time.Time
	var interval time.Duration
	var lastUpstream, lastBlocker string
	for {
		if blocker := n.commands.drainWaitReason(); blocker != lastBlocker { // report immediately, because an admin is waiting for this drain
			lastBlocker, interval = blocker, 0
		}
		if upstream := n.upstreamAddr(); upstream != lastUpstream || n.env.Now().Sub(lastExchange) >= interval {
			if upstream != lastUpstream {
				interval = 0
			}
			lastUpstream, lastExchange, interval = upstream, n.env.Now(), n.nodeReports.nextInterval(n.master == nil, interval)
			addrs := []string{upstream}
			if n.master != nil {
				addrs = n.otherMasterAddrs(ctx)
			}
			for _, addr := range addrs {
				if addr == "" {
					continue
				}
				if err := f.exchange(ctx, addr, config); err != nil {
					n.log().Debug("status exchange failed", "address", addr, "error", err)
				}
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// exchange runs the client side of a status exchange with the node at addr.
func (f *fleetSync) exchange(ctx context.Context, addr string, config *tls.Config) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	return withTLSConn(ctx, addr, config, f.node.env, func(c *tls.Conn) error {
		id, err := auth.PeerIdentity(c.ConnectionState())
		if err != nil {
			return err
		}
		if err := f.send(ctx, c, true); err != nil {
			return err
		}
		return f.receive(ctx, c, crm.NodeID(id.Node), false)
	})
}

// serve runs the server side of a status exchange.
func (f *fleetSync) serve(ctx context.Context, c net.Conn, from crm.NodeID) error {
	if err := c.SetDeadline(time.Now().Add(exchangeTimeout)); err != nil {
		return err
	}
	if err := f.receive(ctx, c, from, true); err != nil {
		return err
	}
	return f.send(ctx, c, false)
}

func (f *fleetSync) send(ctx context.Context, c io.Writer, downstream bool) error {
	n := f.node
	ownHealth, err := n.health(ctx)
	if err != nil {
		return err
	}
	now := n.env.Now()
	z := gzip.NewWriter(c)
	err = json.NewEncoder(z).Encode(append(n.nodeReports.list(now, downstream), statusReport{Node: n.id.Node, AtMillis: now.UnixMilli(), Health: ownHealth}))
	return errors.Join(err, z.Close())
}

func (f *fleetSync) receive(ctx context.Context, c io.Reader, from crm.NodeID, downstream bool) error {
	n := f.node
	known, err := f.knownNodes(ctx)
	if err != nil {
		return err
	}
	known[from] = true
	list, err := readReports(c, known)
	if err != nil {
		return fmt.Errorf("read status reports: %w", err)
	}
	n.nodeReports.merge(list, from, n.id.Node, downstream, n.env.Now())
	return nil
}

// knownNodes returns the nodes that have a record in the local store.
func (f *fleetSync) knownNodes(ctx context.Context) (map[crm.NodeID]bool, error) {
	known := map[crm.NodeID]bool{}
	if f.node.backend().Ready() != nil {
		return known, nil
	}
	_, err := f.node.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			known[crm.NodeID(rec.Value(crm.NodeNumber).Int())] = true
		}
		return nil
	})
	return known, err
}

// readReports decodes the reports one at a time to limit memory use, because a peer can send reports for
// any number of made-up nodes. It keeps only the last report of each known node.
func readReports(c io.Reader, known map[crm.NodeID]bool) ([]statusReport, error) {
	z, err := gzip.NewReader(c)
	if err != nil {
		return nil, err
	}
	z.Multistream(false) // otherwise the reader would wait for a second gzip stream
	d := json.NewDecoder(io.LimitReader(z, maxExchangeSize))
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	latest := map[crm.NodeID]statusReport{}
	for d.More() {
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return nil, err
		}
		if len(text) > maxReportSize {
			continue
		}
		var report statusReport
		if err := json.Unmarshal(text, &report); err != nil {
			return nil, err
		}
		if known[report.Node] {
			latest[report.Node] = report
		}
	}
	_, err = d.Token()
	return slices.Collect(maps.Values(latest)), err
}

// health returns this node's health report.
func (n *Node) health(ctx context.Context) (api.NodeHealth, error) {
	s, err := n.Status(ctx)
	if err != nil {
		return api.NodeHealth{}, err
	}
	health := api.NodeHealth{Version: s.Version, NotReady: s.NotReady, LagSeconds: s.LagSeconds, CertificateExpiresAt: n.cert.ExpiresAt().UTC()}
	health.Clock = n.env.Now().UTC().Truncate(time.Second)
	health.DrainBlockers = n.commands.drainWaitReason()
	if r := s.ReplicaStatus; r != nil {
		health.Connected, health.Upstream, health.UpstreamRTTMillis, health.LastError = r.Connected, r.Master, r.RTTMillis, string(r.Code)
		health.Pending, health.OldestPending, health.Diverged = r.Outbox.Entries, r.Outbox.Oldest, len(r.Diverged) > 0
		health.Verified = r.Verified
		if r.Lease != nil {
			health.Lease, health.LeaseSeconds = r.Lease.State, r.Lease.RemainingSeconds
		}
	} else {
		health.IsLeader = s.IsLeader
		if hashes := n.master.Checkpoints(); len(hashes) > 0 {
			health.StateHashIndex, health.StateHash = hashes[len(hashes)-1].RaftIndex, hashes[len(hashes)-1].Sum
		}
	}
	health.Requests = n.prober.RequestRate()
	if health.DiskFree, err = jobs.FreeBytes(n.settings.Dir); err != nil {
		return health, err
	}
	err = filepath.WalkDir(n.settings.Dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, statErr := d.Info(); statErr == nil {
				health.DiskUsed += info.Size()
			}
		}
		return nil // files may be removed during the walk
	})
	if err != nil || n.backend().Ready() != nil {
		return health, err
	}
	_, err = n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		health.Records = 0
		for _, e := range r.Schema().Entities {
			if e.System {
				continue
			}
			count, err := r.Count(e.ID)
			if err != nil {
				return err
			}
			health.Records += count
		}
		return nil
	})
	return health, err
}
