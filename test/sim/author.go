package sim

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An author commits the edits made at one master. It submits them one at a time and retries each until its
// outcome is known. As in production, each master process starts a new incarnation, so that edits still in
// flight from an earlier process cannot use the new process's sequence numbers. It is safe to lose those
// edits, because they were never acknowledged.
type author struct {
	m           *masterNode
	queue       []*queuedEdit
	admitted    bool
	incarnation crm.Incarnation
	nextSeq     crm.Seq
	chain       crm.ChainHash
	encodedEdit []byte // the encoded edit in flight, or nil
}

// A queuedEdit is an edit waiting to be submitted.
type queuedEdit struct {
	request  crm.Request
	callback func(crm.Seq, crm.Outcome, error)
}

// Commit submits an edit, and calls callback with the outcome once it is readable at this master.
func (a *author) Commit(req crm.Request, callback func(crm.Seq, crm.Outcome, error)) {
	a.queue = append(a.queue, &queuedEdit{req, callback})
	if len(a.queue) == 1 {
		a.submitNext()
	}
}

// submitNext submits the first edit in the queue.
func (a *author) submitNext() {
	if !a.admitted {
		a.requestAdmission()
		return
	}
	m := a.queue[0].request.Mutation(a.m.id, a.m.lineage())
	m.Incarnation, m.Seq, m.Prev, m.HLC = a.incarnation, a.nextSeq, a.chain, crm.NewHLC(a.m.now().UnixMilli())
	a.encodedEdit = crm.AppendMutation(nil, m)
	a.submit()
}

// lineage returns the lineage of the master's store.
func (m *masterNode) lineage() (l crm.Lineage) {
	err := m.fsm.DB().View(func(tx *store.Tx) (err error) {
		l, err = tx.Lineage()
		return err
	})
	if err != nil {
		m.sim.fail("%s: %w", m.name, err)
	}
	return l
}

func (a *author) requestAdmission() {
	m := a.m
	h := &syncproto.Hello{
		ProtoMin: syncproto.MinVersion,
		ProtoMax: syncproto.MaxVersion,
		Cluster:  clusterName,
		Node:     m.id,
		NextSeq:  1,
		Sent:     m.now().UnixMilli(),
	}
	m.handshake(h, func(f syncproto.Frame, err error) {
		w, ok := f.(*syncproto.Welcome)
		if err != nil || !ok {
			m.after(authorRetryDelay, a.requestAdmission)
			return
		}
		a.admitted, a.incarnation, a.nextSeq, a.chain = true, w.Incarnation, w.LastSeq+1, w.LastHash
		a.submitNext()
	})
}

func (a *author) submit() {
	s := syncserver.Submission{Node: a.m.id, Incarnation: a.incarnation, FirstSeq: a.nextSeq, Mutations: [][]byte{a.encodedEdit}}
	a.m.submit(s, func(r syncserver.Reply, err error) {
		switch {
		case errors.Is(err, syncserver.ErrOutcomeUnknown), err != nil && syncserver.IsTransient(err):
			a.m.after(authorRetryDelay, a.submit)
		case err != nil:
			a.finishEdit(crm.Outcome{}, err)
		case r.ExpectedSeq != 0 || r.Frozen || r.Fenced != 0:
			a.admitted = false
			a.finishEdit(crm.Outcome{}, &crm.Error{Code: crm.CodeFenced, Op: "edit", Message: "another process is using this master's node ID"})
		default:
			a.awaitApplied()
		}
	})
}

// awaitApplied waits until the committed edit is readable at this master.
func (a *author) awaitApplied() {
	m, seq := a.m, a.nextSeq
	a.nextSeq, a.chain = seq+1, crm.Chain(a.chain, a.encodedEdit)
	m.waitFor(convergeTimeout, func() bool { return m.nodeState(m.id).LastSeq >= seq }, func(ok bool) {
		if !ok {
			a.finishEdit(crm.Outcome{}, &crm.Error{Code: crm.CodeTimeout, Op: "edit", Message: "this master is behind"})
			return
		}
		o := crm.Outcome{Node: m.id, Seq: seq, Kind: crm.Accepted}
		err := m.fsm.DB().View(func(tx *store.Tx) error {
			stored, ok, err := tx.Outcome(m.id, seq)
			if ok {
				o = stored
			}
			return err
		})
		a.finishEdit(o, err)
	})
}

func (a *author) finishEdit(o crm.Outcome, err error) {
	first := a.queue[0]
	a.queue, a.encodedEdit = a.queue[1:], nil
	first.callback(o.Seq, o, err)
	if len(a.queue) > 0 && a.encodedEdit == nil {
		a.submitNext()
	}
}

// nodeState returns a node's committed state at this master.
func (m *masterNode) nodeState(id crm.NodeID) (n store.NodeState) {
	if err := m.fsm.DB().View(func(tx *store.Tx) (err error) { n, _, err = tx.Node(id); return err }); err != nil {
		m.sim.fail("%s: %v", m.name, err)
	}
	return n
}
