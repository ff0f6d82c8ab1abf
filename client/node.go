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

// A Watch says which items of the attention list are asked for.
type Watch struct {
	Status string // open, resolved, dismissed or all; "" is open
	Kind   string // conflict, parked or rejected; "" is any
	Record string // id of the record it is about; "" is any
	Limit  int
	Cursor string
}

// Attention returns a page of the attention list, newest first.
func (c *Client) Attention(ctx context.Context, a Watch) (api.Attentions, error) {
	q := url.Values{}
	set(q, "status", a.Status)
	set(q, "kind", a.Kind)
	set(q, "record", a.Record)
	set(q, "cursor", a.Cursor)
	setLimit(q, a.Limit)
	var out api.Attentions
	_, err := c.do(ctx, request{method: "GET", anywhere: true, path: path("attention"), query: q}, &out)
	return out, err
}

// AttentionItem returns one item of the attention list.
func (c *Client) AttentionItem(ctx context.Context, id string) (api.Attention, error) {
	var out api.Attention
	_, err := c.do(ctx, request{method: "GET", anywhere: true, path: path("attention", id)}, &out)
	return out, err
}

// Resolve closes an item; take is one of its Takes.
func (c *Client) Resolve(ctx context.Context, id, take string, w Wait) (Mutated, error) {
	return c.mutated(ctx, request{method: "POST", path: path("attention", id, "resolve"), query: w.query(), body: map[string]string{"take": take}})
}

// Apply closes an item by applying its refused edit again, with other values for fields of
// the record that the item is about.
func (c *Client) Apply(ctx context.Context, id string, fields api.Fields, w Wait) (Mutated, error) {
	return c.mutated(ctx, request{method: "POST", path: path("attention", id, "resolve"), query: w.query(), body: map[string]any{"take": "apply", "fields": fields}})
}

// ErrReload ends a stream of changes of which some were missed: what is shown
// must be read again.
var ErrReload = errors.New("changes were missed; read again")

// Changes yields the changes of the entities, all without any, from now on. It
// ends when ctx does, with [ErrReload], or when the node cannot be heard any more.
func (c *Client) Changes(ctx context.Context, entities ...string) iter.Seq2[api.ChangeEvent, error] {
	return func(yield func(api.ChangeEvent, error) bool) {
		q := url.Values{}
		set(q, "entity", strings.Join(entities, ","))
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
			if !ok || name == "ready" {
				continue
			}
			ev, err := changeIn(name, data)
			if !yield(ev, err) || err != nil {
				return
			}
		}
		if ctx.Err() == nil {
			yield(api.ChangeEvent{}, &crm.Error{Code: crm.CodeUnavailable, Op: "watch changes", Item: c.BaseURL, Message: "the node ended the stream", Err: lines.Err()})
		}
	}
}

func changeIn(event, data string) (api.ChangeEvent, error) {
	var ev api.ChangeEvent
	if event == "reload" {
		return ev, ErrReload
	}
	return ev, json.Unmarshal([]byte(data), &ev)
}

// Schema returns the live schema.
func (c *Client) Schema(ctx context.Context) (*crm.Schema, error) {
	var text api.SchemaText
	if _, err := c.do(ctx, request{method: "GET", anywhere: true, path: path("schema")}, &text); err != nil {
		return nil, err
	}
	return text.Schema()
}

// Design makes entities and fields what d says, at a master. With dryRun it only returns
// what would change.
func (c *Client) Design(ctx context.Context, d schemadiff.Design, dryRun bool) (api.Designed, error) {
	q := url.Values{}
	if dryRun {
		q.Set("dry_run", "true")
	}
	var out api.Designed
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("schema"), query: q, body: d}, &out)
	return out, err
}

// Ready returns nil if the node can serve, or why not.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "GET", path: "/readyz"}, nil)
	return err
}

// Status decodes the state of the node into out.
func (c *Client) Status(ctx context.Context, out any) error {
	_, err := c.do(ctx, request{method: "GET", path: path("status")}, out)
	return err
}

// Nodes returns the nodes of the cluster by number.
func (c *Client) Nodes(ctx context.Context) ([]api.NodeText, error) {
	return items[api.NodeText](ctx, c, request{method: "GET", path: path("nodes")})
}

// Thaw lets the next disk of a frozen node go on, whichever comes first.
func (c *Client) Thaw(ctx context.Context, n crm.NodeID) error {
	_, err := c.do(ctx, request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(n), 10), "thaw")}, nil)
	return err
}

// Outbox returns the node's edits that the master has not decided.
func (c *Client) Outbox(ctx context.Context) ([]api.OutboxEntry, error) {
	return items[api.OutboxEntry](ctx, c, request{method: "GET", path: path("outbox")})
}

// Check lets the node check its files and returns what is wrong.
func (c *Client) Check(ctx context.Context) ([]api.Finding, error) {
	return items[api.Finding](ctx, c, request{method: "GET", path: path("check")})
}

// Peers returns the servers of Raft.
func (c *Client) Peers(ctx context.Context) ([]api.Peer, error) {
	return items[api.Peer](ctx, c, request{method: "GET", path: path("raft", "peers")})
}

// RemovePeer removes a server from Raft.
func (c *Client) RemovePeer(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("raft", "peers", id)}, nil)
	return err
}

// TransferLeader hands leadership to a server, "" to whom Raft likes.
func (c *Client) TransferLeader(ctx context.Context, to string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("raft", "peers", "transfer"), body: map[string]string{"to": to}}, nil)
	return err
}

// CreateToken makes what lets one new node join; ttl 0 is the server's default.
func (c *Client) CreateToken(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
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
	return items[api.JoinTokenInfo](ctx, c, request{method: "GET", path: path("tokens")})
}

// RevokeJoinToken prevents the join token with the given ID from being used. The node must be a
// master. The error has crm.CodeGuard if the token was already used.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("tokens", id)}, nil)
	return err
}

// Wan returns the lines of the simulated WAN.
func (c *Client) Wan(ctx context.Context) ([]api.SimulatedLink, error) {
	return items[api.SimulatedLink](ctx, c, request{method: "GET", path: path("wan")})
}

// CutWan cuts a site off the simulated WAN.
func (c *Client) CutWan(ctx context.Context, site string) error { return c.wan(ctx, "cut", site) }

// HealWan mends the lines of a site, all lines for "".
func (c *Client) HealWan(ctx context.Context, site string) error { return c.wan(ctx, "heal", site) }

func (c *Client) wan(ctx context.Context, action, site string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("wan"), body: map[string]string{"action": action, "site": site}}, nil)
	return err
}
