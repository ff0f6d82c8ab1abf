package servertest

import (
	"cmp"
	"crypto/tls"
	"math"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A Pusher sends edits to a master with the certificate of a replica that has joined but does not run. No check of a
// branch precedes the master's decision, so a test can cause any conflict or rejection in one step.
type Pusher struct {
	ID       crm.NodeID
	KnownRev crm.Rev // the latest revision that the authors had seen; 0: the master's current one
	Schema   crm.Rev // the authors' schema version; 0: the master's current one

	master  *Node
	tls     *tls.Config
	session syncproto.Welcome // LastSeq and LastHash follow the pushes
}

// AddPusher adds a replica at an existing site to the cluster of the master n, without starting it.
func (n *Node) AddPusher(t testing.TB, site string) *Pusher {
	t.Helper()
	s := Settings(t)
	token, err := n.Client.Nodes().Add(t.Context(), api.NewNode{Site: site})
	Must(t, err)
	id, err := server.Join(t.Context(), s, token.Token, n.Env)
	Must(t, err)
	ca, err := auth.LoadCACert(s.Dir)
	Must(t, err)
	cert, err := auth.LoadNodeCert(s.Dir, ca)
	Must(t, err)
	n.CatchUp(t)
	return &Pusher{ID: id.Node, master: n, tls: auth.ClientTLS(cert, ca, n.Env.Now, nil, auth.ALPNSync)}
}

// Push sends the edits in a new sync session, and returns their outcomes once they are readable at the master.
func (p *Pusher) Push(t testing.TB, edits ...crm.Request) []crm.Outcome {
	t.Helper()
	conn := p.connect(t)
	defer func() { _ = conn.Close() }() // the master may close it first
	push := &syncproto.Push{First: p.session.LastSeq + 1}
	var outcomes []crm.Outcome
	for _, req := range edits {
		push.Mutations = append(push.Mutations, p.encode(t, req))
		outcomes = append(outcomes, crm.Outcome{Node: p.ID, Seq: p.session.LastSeq, Kind: crm.Accepted})
	}
	Must(t, conn.Send(push))
	for {
		batch := receive[*syncproto.Batch](t, conn)
		for _, o := range batch.Outcomes { // omits accepted edits
			if o.Seq >= push.First {
				outcomes[o.Seq-push.First] = o
			}
		}
		if batch.Final && batch.DecidedSeq >= p.session.LastSeq {
			return outcomes
		}
		Must(t, conn.Send(&syncproto.Applied{Cursor: batch.From, Batches: math.MaxUint64}))
	}
}

func (p *Pusher) connect(t testing.TB) *syncproto.Conn {
	t.Helper()
	raw, err := p.master.Env.Dial(t.Context(), p.master.Settings.Listen.Sync)
	Must(t, err)
	conn := syncproto.NewConn(tls.Client(raw, p.tls))
	Must(t, conn.Send(&syncproto.Hello{
		ProtoMin: syncproto.MinVersion, ProtoMax: syncproto.MaxVersion,
		Cluster: p.master.Identity().Cluster, Node: p.ID, Sent: p.master.Env.Now().UnixMilli(),
		Incarnation: p.session.Incarnation, NextSeq: p.session.LastSeq + 1, Chain: p.session.LastHash,
	}))
	p.session = *receive[*syncproto.Welcome](t, conn)
	return conn
}

// encode returns req as the replica's next mutation.
func (p *Pusher) encode(t testing.TB, req crm.Request) []byte {
	t.Helper()
	var m *crm.Mutation
	head, err := p.master.Backend().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		lineage, err := rd.Lineage()
		m = req.Mutation(p.ID, lineage)
		m.Schema = cmp.Or(p.Schema, rd.Schema().Version)
		return err
	})
	Must(t, err)
	m.Incarnation, m.Seq, m.Prev = p.session.Incarnation, p.session.LastSeq+1, p.session.LastHash
	m.HLC, m.KnownRev = crm.NewHLC(p.master.Env.Now().UnixMilli()), cmp.Or(p.KnownRev, head.Rev)
	m.SetKnownRev(m.KnownRev)
	encoded := crm.AppendMutation(nil, m)
	p.session.LastSeq, p.session.LastHash = m.Seq, crm.Chain(m.Prev, encoded)
	return encoded
}

// receive returns the next frame of type F. It skips acknowledgments and heartbeats.
func receive[F syncproto.Frame](t testing.TB, conn *syncproto.Conn) F {
	t.Helper()
	for {
		frame, err := conn.Receive()
		Must(t, err)
		switch f := frame.(type) {
		case F:
			return f
		case *syncproto.Pushed, *syncproto.Heartbeat:
		default:
			t.Fatalf("the master sent %s %+v", frame.Kind(), frame)
		}
	}
}
