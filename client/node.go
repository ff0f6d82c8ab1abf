package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// A ReviewQuery selects items of the review queue.
type ReviewQuery struct {
	Status string // open, resolved, dismissed or all; "" is open
	Kind   string // such as conflict, collision, parked or rejected; "" is any
	Entity string // entity of Record or, without Record, of the affected record; "" is any
	Record string // id of the affected or a related record; "" is any
	Limit  int
	Cursor string
}

// Reviews returns a page of the review queue, newest first.
func (c *Client) Reviews(ctx context.Context, filter ReviewQuery) (api.ReviewItemList, error) {
	q := url.Values{}
	setParam(q, "status", filter.Status)
	setParam(q, "kind", filter.Kind)
	setParam(q, "entity", filter.Entity)
	setParam(q, "record", filter.Record)
	setParam(q, "cursor", filter.Cursor)
	setLimit(q, filter.Limit)
	var out api.ReviewItemList
	_, err := c.do(ctx, request{method: "GET", anyNode: true, path: path("reviews"), query: q}, &out)
	return out, err
}

// Review returns one review item.
func (c *Client) Review(ctx context.Context, id string) (api.ReviewItem, error) {
	var out api.ReviewItem
	_, err := c.do(ctx, request{method: "GET", anyNode: true, path: path("reviews", id)}, &out)
	return out, err
}

// Resolve closes a review item with one of its Actions.
func (c *Client) Resolve(ctx context.Context, id, action string, w Wait) (MutationResult, error) {
	return c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: map[string]string{"action": action}})
}

// ApplyRemedy resolves a collision with one of its Remedies. record may be empty if only one remedy has the
// action.
func (c *Client) ApplyRemedy(ctx context.Context, id, action, record string, w Wait) (MutationResult, error) {
	body := api.ResolveRequest{Action: action, Record: record}
	return c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}

// Apply closes a review item by applying its parked or rejected edit again. The values in fields override
// those of the edit for the affected record.
func (c *Client) Apply(ctx context.Context, id string, fields api.Fields, w Wait) (MutationResult, error) {
	body := map[string]any{"action": "apply", "fields": fields}
	return c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}

// ErrReload ends a change stream that has missed changes. The caller must reload its data.
var ErrReload = errors.New("changes were missed; reload the data")

// Changes streams future changes to the given entities, or to all entities if none is given. It ends when
// ctx is done, when the connection is lost, or with [ErrReload].
func (c *Client) Changes(ctx context.Context, entities ...string) iter.Seq2[api.ChangeEvent, error] {
	return func(yield func(api.ChangeEvent, error) bool) {
		q := url.Values{}
		setParam(q, "entity", strings.Join(entities, ","))
		resp, err := c.open(ctx, request{method: "GET", path: path("changes"), query: q})
		if err != nil {
			yield(api.ChangeEvent{}, err)
			return
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		for name := ""; lines.Scan(); {
			if event, ok := strings.CutPrefix(lines.Text(), "event: "); ok {
				name = event
			}
			data, ok := strings.CutPrefix(lines.Text(), "data: ")
			if !ok || name == "ready" || name == "call" {
				continue
			}
			ev, err := parseChangeEvent(name, data)
			if !yield(ev, err) || err != nil {
				return
			}
		}
		if ctx.Err() == nil {
			yield(api.ChangeEvent{}, &crm.Error{
				Code:    crm.CodeUnavailable,
				Op:      "watch changes",
				Item:    c.BaseURL,
				Message: "the node ended the stream",
				Err:     lines.Err(),
			})
		}
	}
}

func parseChangeEvent(event, data string) (api.ChangeEvent, error) {
	var ev api.ChangeEvent
	if event == "reload" {
		return ev, ErrReload
	}
	return ev, json.Unmarshal([]byte(data), &ev)
}

// Schema returns the live schema.
func (c *Client) Schema(ctx context.Context) (*crm.Schema, error) {
	var schema api.Schema
	if _, err := c.do(ctx, request{method: "GET", anyNode: true, path: path("schema")}, &schema); err != nil {
		return nil, err
	}
	return schema.Schema()
}

// ApplySchema changes entities and fields to match spec. Call it on a master. With dryRun it only returns
// what would change.
func (c *Client) ApplySchema(ctx context.Context, spec schemadiff.Spec, dryRun bool) (api.SchemaChangeResult, error) {
	q := url.Values{}
	if dryRun {
		q.Set("dry_run", "true")
	}
	var out api.SchemaChangeResult
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("schema"), query: q, body: spec}, &out)
	return out, err
}

// Ready returns nil if the node is ready to serve, and otherwise the reason.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "GET", path: "/readyz"}, nil)
	return err
}

// Status decodes the state of the node into out.
func (c *Client) Status(ctx context.Context, out any) error {
	_, err := c.do(ctx, request{method: "GET", path: path("status")}, out)
	return err
}

// Nodes returns the nodes of the cluster, sorted by node id.
func (c *Client) Nodes(ctx context.Context) ([]api.Node, error) {
	return getItems[api.Node](ctx, c, request{method: "GET", path: path("nodes")})
}

// Thaw unfreezes a node. The masters then accept edits from the first of its disks that connects.
func (c *Client) Thaw(ctx context.Context, n crm.NodeID) error {
	_, err := c.do(ctx, request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(n), 10), "thaw")}, nil)
	return err
}

// Outbox returns the node's edits that the masters have not committed.
func (c *Client) Outbox(ctx context.Context) ([]api.OutboxEntry, error) {
	return getItems[api.OutboxEntry](ctx, c, request{method: "GET", path: path("outbox")})
}

// Check runs an integrity check of the node's files and returns the problems found.
func (c *Client) Check(ctx context.Context) ([]api.Finding, error) {
	return getItems[api.Finding](ctx, c, request{method: "GET", path: path("check")})
}

// Peers returns the servers in the Raft configuration.
func (c *Client) Peers(ctx context.Context) ([]api.Peer, error) {
	return getItems[api.Peer](ctx, c, request{method: "GET", path: path("raft", "peers")})
}

// RemovePeer removes a server from Raft.
func (c *Client) RemovePeer(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("raft", "peers", id)}, nil)
	return err
}

// TransferLeader transfers leadership to a server. If to is "", Raft chooses one.
func (c *Client) TransferLeader(ctx context.Context, to string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("raft", "peers", "transfer"), body: map[string]string{"to": to}}, nil)
	return err
}

// CreateJoinToken creates a join token for one new node. A ttl of 0 is the server's default.
func (c *Client) CreateJoinToken(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
	body := map[string]string{"site": site, "role": role}
	if ttl > 0 {
		body["ttl"] = ttl.String()
	}
	var out api.JoinToken
	_, err := c.do(ctx, request{method: "POST", path: path("tokens"), body: body}, &out)
	return out, err
}

// JoinTokens returns all join tokens without their secrets. The node must be a master.
func (c *Client) JoinTokens(ctx context.Context) ([]api.JoinTokenInfo, error) {
	return getItems[api.JoinTokenInfo](ctx, c, request{method: "GET", path: path("tokens")})
}

// RevokeJoinToken prevents the join token with the given ID from being used. The node must be a
// master. The error has crm.CodeGuard if the token was already used.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("tokens", id)}, nil)
	return err
}

// SimulatedLinks returns the links of the simulated WAN.
func (c *Client) SimulatedLinks(ctx context.Context) ([]api.SimulatedLink, error) {
	return getItems[api.SimulatedLink](ctx, c, request{method: "GET", path: path("wan")})
}

// CutWan disconnects a site from the simulated WAN.
func (c *Client) CutWan(ctx context.Context, site string) error { return c.changeWan(ctx, "cut", site) }

// SatelliteWan puts a site of the simulated WAN on a slow link that resets often.
func (c *Client) SatelliteWan(ctx context.Context, site string) error {
	return c.changeWan(ctx, "satellite", site)
}

// HealWan restores the links of a site, or all links if site is "".
func (c *Client) HealWan(ctx context.Context, site string) error {
	return c.changeWan(ctx, "heal", site)
}

func (c *Client) changeWan(ctx context.Context, action, site string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan"), body: map[string]string{"action": action, "site": site}}, nil)
	return err
}
