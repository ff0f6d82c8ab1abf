package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
)

// A Member is the runtime state of another node, as observed by this one. Zero values mean unknown.
type Member struct {
	Node     crm.NodeID
	State    string        // gossip state: alive, suspect, dead or left
	Since    time.Time     // when State last changed
	RTT      time.Duration // smoothed round-trip time from this node
	LastSeen time.Time     // last contact by any channel other than gossip

	Health       api.Health
	LagSeconds   *float64
	Reachability api.Reachability
	Sync         *api.SyncStatus // ignored for a master

	Status     *api.NodeReport // its last status report; nil if none was received
	LastReport time.Time       // time of that report

	FrozenReason     string // why the masters reject its edits
	FrozenSince      time.Time
	ThawPendingSince time.Time // when a thaw began; the masters admit the next disk that connects as this node
}

// A Service provides the use cases that need live information about other nodes. The zero value uses only
// the node records.
type Service struct {
	// Members returns the observed state of the other nodes. It may be nil.
	Members func(ctx context.Context) ([]Member, error)
	// Hints returns the health and distance of the nodes for a client at a site. It may be nil.
	Hints func(ctx context.Context, fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint
	// RemoveMaster removes a master if a healthy quorum remains. It is nil on a replica.
	RemoveMaster func(ctx context.Context, actor string, n crm.NodeID) error
	// CA issues extension codes. It is nil on a replica.
	CA *auth.CA
	// NewJoinToken returns a token, and the op that makes it valid. It is nil on a replica.
	NewJoinToken func(auth.JoinGrant) (auth.JoinString, crm.Op, error)
	// Lease is nil on a master.
	Lease Lease
	// Clock may be nil.
	Clock *nodeclock.Clock
}

// A Node is the input of a use case about one node.
type Node struct {
	Node crm.NodeID `path:"node" doc:"Node number"`
}

// Nodes lists the nodes of the cluster, sorted by number.
func (s Service) Nodes(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.Node], err error) {
	c.MarkRoutine()
	var members []Member
	if s.Members != nil {
		if members, err = s.Members(ctx); err != nil {
			return out, err
		}
	}
	err = c.Read(ctx, func(rd *app.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			rd.DiscloseRefs(rec.Ref())
			n := toAPINode(rec, members, c.App.Now())
			if err := locate(rd, &n); err != nil {
				return err
			}
			n.Self = n.Node == c.App.Env().Self && n.Node != 0
			if c.App.Env().Master {
				if n.Enrollment, err = pendingEnrollment(rec, c.App.Now()); err != nil {
					return err
				}
			}
			if c.App.Env().Master && !rd.Restricted() && n.Reachability == api.Unreachable {
				if n.Offline, err = DescribeOffline(rd.Reader, rec); err != nil {
					return err
				}
			}
			out.Items = append(out.Items, n)
		}
		return nil
	})
	c.RecordsScanned += len(out.Items)
	slices.SortFunc(out.Items, func(a, b api.Node) int { return cmp.Compare(a.Node, b.Node) })
	return out, err
}

// locate sets a node's coordinates, and gives it the city of its site unless it has its own.
func locate(rd *app.Reader, n *api.Node) error {
	var country string
	site, err := crm.SiteByName(rd.Unscoped(), n.Site)
	if site != nil && n.City == "" {
		n.City, country = site.Value(crm.SiteCity).Str(), site.Value(crm.SiteCountry).Str()
	}
	if n.City != "" { // the first lookup loads the atlas
		city := atlas.Locate(n.City, country)
		n.Latitude, n.Longitude = city.Lat, city.Lon
	}
	return err
}

func toAPINode(rec *crm.Record, members []Member, now time.Time) api.Node {
	text := func(f crm.FieldID) string { return rec.Value(f).String() }
	n := api.Node{
		ID:       rec.ID.String(),
		Node:     crm.NodeID(rec.Value(crm.NodeNumber).Int()),
		Site:     text(crm.NodeSite),
		Role:     text(crm.NodeRole),
		Status:   text(crm.NodeStatus),
		City:     text(crm.NodeCity),
		Sync:     text(crm.NodeSyncAddr),
		Raft:     text(crm.NodeRaftAddr),
		Protocol: uint16(rec.Value(crm.NodeProtocol).Int()),
	}
	node := discovery.NodeOf(rec)
	n.NodeServices, n.Voter = toAPINodeServices(node), node.Voter && !node.Removed
	for _, m := range members {
		if m.Node == n.Node {
			n.State, n.RTTMillis, n.FrozenReason = m.State, milliseconds(m.RTT), m.FrozenReason
			n.Since, n.FrozenSince, n.ThawedAt = timeOrNil(m.Since), timeOrNil(m.FrozenSince), timeOrNil(m.ThawPendingSince)
			n.LastSeenSeconds, n.LastReportSeconds = secondsSince(m.LastSeen, now), secondsSince(m.LastReport, now)
			n.Health, n.LagSeconds, n.Report, n.Reachability = m.Health, m.LagSeconds, m.Status, m.Reachability
			if n.Role == string(auth.RoleReplica) && n.Status != "removed" {
				n.SyncStatus = m.Sync
			}
		}
	}
	n.Health.State = cmp.Or(n.Health.State, api.HealthUnknown)
	n.Reachability = cmp.Or(n.Reachability, api.ReachabilityUnknown)
	return n
}

// secondsSince returns the seconds from t to now, or nil if t is zero.
func secondsSince(t, now time.Time) *float64 {
	if t.IsZero() {
		return nil
	}
	ago := max(0, now.Sub(t).Seconds())
	return &ago
}

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// FilterOutbox filters a replica's pending edits for the caller. It hides encrypted values and, unless the
// caller has all permissions, other users' edits.
func FilterOutbox(ctx context.Context, c *app.Call, entries []api.OutboxEntry) ([]api.OutboxEntry, error) {
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e api.OutboxEntry) bool { return restricted && e.Actor != c.Actor })
	for _, e := range entries {
		app.RedactOps(e.Ops)
		for _, op := range e.Ops {
			if e.Actor != c.Actor && len(op.Fields) > 0 { // the caller's own values disclose nothing
				c.DiscloseIDString(op.Entity, op.Record)
			}
		}
	}
	return entries, nil
}

// Placement returns the most recently applied plan and its progress.
func Placement(rd *app.Reader, _ app.None) (api.Placement, error) {
	state, err := rollout.Read(rd.Reader)
	if err != nil {
		return api.Placement{}, err
	}
	return api.Placement{
		Plan:            state.Plan,
		RolloutProgress: state.RolloutProgress,
		PendingNodes:    state.PendingNodes(),
		RemovesSelf:     state.Removes(rd.App.Env().Self),
		History:         state.History,
	}, nil
}
