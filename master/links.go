package master

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// links holds this master's links to other masters, which are created on demand.
type links struct {
	*base

	mu     sync.Mutex // protects the fields below
	byNode map[crm.NodeID]*syncserver.Link
	closed bool
}

// to returns the link to another master.
func (ls *links) to(n crm.NodeID) *syncserver.Link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	link := ls.byNode[n]
	if link == nil {
		dial := func(ctx context.Context) (*syncproto.Conn, error) { return ls.dialMaster(ctx, n) }
		link = &syncserver.Link{Name: string(raftnode.ServerID(n)), Logger: ls.log, Dial: dial}
		ls.byNode[n] = link
		if ls.closed {
			link.Close()
		}
	}
	return link
}

// close ends every link and waits for their goroutines.
func (ls *links) close() {
	ls.mu.Lock()
	ls.closed = true
	open := slices.Collect(maps.Values(ls.byNode))
	ls.mu.Unlock()
	for _, link := range open {
		link.Close()
	}
}

// dialMaster opens a connection to another master's sync port.
func (ls *links) dialMaster(ctx context.Context, to crm.NodeID) (*syncproto.Conn, error) {
	n, ok := ls.nodeInfo(to)
	if !ok || n.SyncAddr == "" {
		return nil, fmt.Errorf("node %d has no sync address", to)
	}
	raw, err := ls.cfg.Dial(ctx, n.SyncAddr)
	if err != nil {
		return nil, err
	}
	expect := func(id auth.Identity) error {
		if crm.NodeID(id.Node) != to {
			return fmt.Errorf("%s responded at the address of node %d", id, to)
		}
		return auth.ExpectMaster(id)
	}
	c := tls.Client(raw, auth.ClientTLS(ls.cfg.Node, ls.cfg.CA.Cert, ls.cfg.Now, expect, auth.ALPNSync))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	conn := syncproto.NewConn(c)
	conn.SetMaxVersion(ls.cfg.Protocol)
	return conn, nil
}
