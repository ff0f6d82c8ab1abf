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
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// A Member is a node as this one knows it, apart from its record. Zero values mean
// unknown.
type Member struct {
	Node  crm.NodeID
	State string        // by gossip: alive, suspect, dead or left
	Since time.Time     // when State last changed
	RTT   time.Duration // smoothed round trip from here
	Heard time.Time     // when a sign of life came last, by whatever way but gossip

	Vitals *api.Vitals // what it said of itself last; nil: this node has not heard it
	Told   time.Time   // when it said so
	Silent bool        // nothing was heard for longer than it would take if its line were up

	Frozen      string    // why the masters refuse its edits
	FrozenSince time.Time //
	Thawed      time.Time // since when a thaw waits for one of its disks
}

// A Service knows the other nodes of the cluster. The zero value knows only their records.
type Service struct {
	// Members returns what this node has heard of the others. It may be nil.
	Members func(ctx context.Context) ([]Member, error)
	// Hints returns the health and distance of the nodes for a client at a site. It may be nil.
	Hints func(fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint
}

// A Node is the input of a use case about one node.
type Node struct {
	Node crm.NodeID `path:"node" doc:"Number of the node"`
}

// Nodes returns the nodes of the cluster, by number.
func (s Service) Nodes(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.NodeText], err error) {
	c.Routine()
	var live []Member
	if s.Members != nil {
		if live, err = s.Members(ctx); err != nil {
			return out, err
		}
	}
	err = c.Read(ctx, func(rd *app.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			rd.Disclose(rec.ID)
			n := nodeText(rec, live, c.App.Now())
			n.Self = n.Node == c.App.Env().Self && n.Node != 0
			out.Items = append(out.Items, n)
		}
		return nil
	})
	c.Scanned += len(out.Items)
	slices.SortFunc(out.Items, func(a, b api.NodeText) int { return cmp.Compare(a.Node, b.Node) })
	return out, err
}

func nodeText(rec *crm.Record, live []Member, now time.Time) api.NodeText {
	text := func(f crm.FieldID) string { return rec.Value(f).String() }
	n := api.NodeText{ID: rec.ID.String(), Node: crm.NodeID(rec.Value(crm.NodeNumber).Int()), Site: text(crm.NodeSite), Role: text(crm.NodeRole),
		Status: text(crm.NodeStatus), City: text(crm.NodeCity), Sync: text(crm.NodeSync), HTTP: text(crm.NodeHTTP), Raft: text(crm.NodeRaft), Protocol: uint16(rec.Value(crm.NodeProtocol).Int())}
	n.ServiceText = serviceText(discovery.NodeOf(rec))
	for _, m := range live {
		if m.Node == n.Node {
			n.State, n.RTTMillis, n.Frozen = m.State, milliseconds(m.RTT), m.Frozen
			n.Since, n.FrozenSince, n.Thawed = known(m.Since), known(m.FrozenSince), known(m.Thawed)
			n.HeardSeconds, n.ToldSeconds = since(m.Heard, now), since(m.Told, now)
			n.Vitals, n.Silent = m.Vitals, m.Silent
		}
	}
	return n
}

// since returns the seconds from t to now, nil if t is unknown.
func since(t, now time.Time) *float64 {
	if t.IsZero() {
		return nil
	}
	ago := max(0, now.Sub(t).Seconds())
	return &ago
}

func known(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// Outbox removes from a replica's pending edits what the caller may not see: other users' edits,
// unless the caller has all permissions, and encrypted values.
func Outbox(ctx context.Context, c *app.Call, all []api.OutboxEntry) ([]api.OutboxEntry, error) {
	limited, err := c.App.Limited(ctx, c.Actor)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(e api.OutboxEntry) bool { return limited && e.Actor != c.Actor })
	for _, e := range all {
		app.HideOps(e.Ops)
	}
	return all, nil
}

// Placement returns the plan that was applied last, and its progress.
func Placement(rd *app.Reader, _ app.None) (api.Placement, error) {
	state, err := rollout.Read(rd.Reader)
	if err != nil {
		return api.Placement{}, err
	}
	return api.Placement{Plan: state.Plan, Progress: state.Progress, Vacancies: state.Vacancies(), Leaves: state.Removes(rd.App.Env().Self), History: state.History}, nil
}
