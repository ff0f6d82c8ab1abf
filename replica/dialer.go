package replica

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/store"
)

// A dialer knows which nodes may serve this one, and opens authenticated transports to them.
type dialer struct {
	cfg   *Config
	files *files
	state *state
}

// addresses implements [Replica.Upstreams].
func (d *dialer) addresses() []string {
	fromWelcome := d.state.currentLink().masters
	var fromMembership []string
	err := d.files.base.View(func(tx *store.Tx) error {
		membership, err := d.files.members.At(tx)
		if err == nil {
			fromMembership = membership.CandidateAddresses(0, d.cfg.ID.Node)
		}
		return err
	})
	if err != nil {
		d.cfg.Logger.Debug("failed to read upstream addresses from the base", "error", err)
	}
	var out []string
	for _, addr := range slices.Concat(d.cfg.Masters(), fromWelcome, fromMembership) {
		if addr != "" && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// dial opens a transport to a node that serves replicas. The transport has a [flow.Conn] with the given timeout.
func (d *dialer) dial(ctx context.Context, addr string, config *tls.Config, timeout time.Duration) (net.Conn, error) {
	if config == nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		raw, err := d.cfg.Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return flow.Watch(raw, timeout), nil
	}
	c, err := peer.Connect(ctx, d.cfg.Dial, addr, config, timeout)
	if err != nil {
		return nil, err
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	if err == nil {
		err = d.verify(id, addr)
	}
	if err != nil {
		return nil, errors.Join(err, c.NetConn().Close())
	}
	return c, nil
}

// verify implements [Replica.VerifyUpstream].
func (d *dialer) verify(id auth.Identity, addr string) error {
	if id.Role == auth.RoleMaster {
		return nil
	}
	trusted := false
	err := d.files.base.View(func(tx *store.Tx) error {
		membership, err := d.files.members.At(tx)
		if err != nil {
			return err
		}
		if _, known := membership.Nodes[d.cfg.ID.Node]; !known {
			trusted = slices.Contains(d.cfg.Masters(), addr)
			return nil
		}
		trusted = membership.MayServe(crm.NodeID(id.Node), d.cfg.ID.Node) && membership.Nodes[crm.NodeID(id.Node)].Site == id.Site
		return nil
	})
	if err == nil && !trusted {
		message := fmt.Sprintf("peer %s is neither a master nor a relay that is allowed to serve this node", id)
		err = &crm.Error{Code: crm.CodeForbidden, Op: "connect", Item: addr, Message: message}
	}
	return err
}
