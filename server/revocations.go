package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/store"
)

// The auth.ALPNRevoke protocol: the client sends a JSON array of up to revocation.BatchSize statements. The server
// responds with one byte once its own records include them.

// maxRevocationBatch is the maximum size of the array, in bytes.
const maxRevocationBatch = 1 << 20

// A revocationExchange implements replica.Revocations and its server side.
type revocationExchange struct{ node *Node }

// Early implements replica.Revocations.
func (x revocationExchange) Early() []string {
	if s := x.node.lease.suspension.Load(); s != nil {
		return s.Revocations
	}
	return nil
}

// Send implements replica.Revocations.
func (x revocationExchange) Send(ctx context.Context, addr string, statements []string) error {
	n := x.node
	verify := func(id auth.Identity) error { return n.replica.VerifyUpstream(id, addr) }
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, verify, auth.ALPNRevoke)
	for batch := range slices.Chunk(statements, revocation.BatchSize) {
		err := peer.Exchange(ctx, n.env.Dial, addr, config, func(c *peer.Stream) error {
			if err := json.NewEncoder(c).Encode(batch); err != nil {
				return err
			}
			_, err := io.ReadFull(c, make([]byte, 1))
			return err
		})
		if err != nil {
			return fmt.Errorf("send revocations to the restored masters: %w", err)
		}
	}
	return nil
}

func (x revocationExchange) serve(ctx context.Context, c io.ReadWriter, from crm.NodeID) error {
	var statements []string
	if err := json.NewDecoder(io.LimitReader(c, maxRevocationBatch)).Decode(&statements); err != nil {
		return err
	}
	if len(statements) > revocation.BatchSize {
		return errors.New("too many revocations")
	}
	_, err := x.node.backend().Read(ctx, app.Local, func(r *store.Reader) (err error) {
		statements, err = revocation.Missing(r, statements)
		return err
	})
	switch {
	case err != nil || len(statements) == 0:
	case x.node.master != nil:
		err = x.commit(ctx, statements, from)
	default:
		err = x.forward(ctx, statements)
	}
	if err == nil {
		_, err = c.Write([]byte{0})
	}
	return err
}

// commit skips invalid statements instead of failing, which would keep a node with a damaged one offline.
func (x revocationExchange) commit(ctx context.Context, statements []string, from crm.NodeID) error {
	key, err := x.node.master.CA().RevocationKey()
	if err != nil {
		return err
	}
	req := revocation.Key(key).Request(statements)
	if invalid := len(statements) - len(req.Ops); invalid > 0 {
		x.node.log().Warn("ignoring revocations that the masters did not sign", "from", from, "count", invalid)
	}
	if len(req.Ops) > 0 {
		_, err = x.node.app.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
	}
	return err
}

// forward sends the statements to a relay's upstream, and waits until the relay has the result.
func (x revocationExchange) forward(ctx context.Context, statements []string) error {
	addr := x.node.upstreamAddr()
	if addr == "" {
		return errors.New("this relay is offline")
	}
	if err := x.Send(ctx, addr, statements); err != nil {
		return err
	}
	_, err := x.node.replica.Read(ctx, crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
	return err
}
