package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// The auth.ALPNAudit protocol: the client sends an auditHeader and an [audit.Excerpt], any number of times. The server
// responds to each with the int64 from [audit.Archive.Receive], or with auditRefused.
type auditHeader struct {
	Node uint32 // whose log it is
	Size uint32 // of the excerpt, in bytes
}

const auditRefused int64 = -1

var (
	errAuditRefused = errors.New("the master refused the entries; its log has the reason")
	errAuditYields  = errors.New("edits are waiting for the link")
)

const (
	// auditPollInterval is the interval between checks for new entries, which need no I/O.
	auditPollInterval = 3 * time.Second
	// Each transfer costs a TLS handshake. After auditBurst of them, a replica starts one every auditInterval.
	auditBurst    = 10
	auditInterval = 2 * time.Minute
	// auditFailureLimit is how long transfers may fail before the node reports codeAuditNotSent.
	auditFailureLimit = time.Hour

	codeAuditNotSent crm.Code = "audit_not_sent"
)

// An auditSync sends audit entries from a replica to its upstream node, and from a master to the other masters.
type auditSync struct {
	node       *Node
	forwarding chan struct{} // full while a relay forwards an excerpt, because its upstream node allows few streams
	stuck      atomic.Bool   // see problem
	refusals   auth.Throttle
}

// An auditPeer is what another master is known to have.
type auditPeer struct {
	busy     atomic.Bool // a transfer is using the other fields
	log      *audit.Reader
	position int64                 // entries of log that the peer has confirmed
	copies   map[string]audit.Head // by directory
	retry    backoff
}

// Run sends entries until ctx ends.
func (a *auditSync) Run(ctx context.Context) error {
	if a.node.master != nil {
		a.runMaster(ctx)
	} else {
		a.runReplica(ctx)
	}
	return nil
}

func (a *auditSync) runReplica(ctx context.Context) {
	n := a.node
	log, transfers := n.audit.NewReader(n.audit.Sent()), auth.Throttle{Burst: auditBurst, Every: auditInterval}
	var checkedWith string // another upstream node, or a restored one, may lack acknowledged entries
	for workedAt := time.Now(); concurrency.Sleep(ctx, auditPollInterval); {
		s := n.replica.Status()
		upstream := fmt.Sprint(s.Master, " ", s.Timeline)
		if !s.Connected || !n.audit.HasActivity(n.audit.Sent()) && (upstream == checkedWith || n.audit.Sent() == 0) {
			workedAt = time.Now()
			continue
		}
		if a.mustYield() || transfers.Take("", time.Now()) > 0 {
			continue
		}
		err := a.exchange(ctx, s.Master, func(c *peer.Stream) error {
			pace, packingSince := new(concurrency.Pace), time.Now()
			_, err := log.Send(func(x audit.Excerpt) (int64, error) {
				pace.Rest(ctx, time.Since(packingSince))
				defer func() { packingSince = time.Now() }()
				if a.mustYield() {
					return 0, errAuditYields
				}
				next, err := sendExcerpt(c, n.id.Node, x.Data)
				if err != nil {
					return 0, err
				}
				workedAt = time.Now()
				return next, n.audit.SetSent(min(next, x.End))
			})
			return err
		})
		stuck := errors.Is(err, errAuditRefused) || time.Since(workedAt) > auditFailureLimit
		if wasStuck := a.stuck.Swap(stuck); err == nil {
			checkedWith = upstream
		} else if stuck && !wasStuck || crm.CodeOf(err) == crm.CodeCorrupt {
			n.log().Warn("failed to send audit entries to the masters; will retry", "error", err)
		}
	}
}

// mustYield reports whether a replica's link is busy with edits.
func (a *auditSync) mustYield() bool {
	c, _ := blobNode{a.node}.replicaCluster() // never fails
	return c.Backlog
}

func (a *auditSync) runMaster(ctx context.Context) {
	n, peers := a.node, map[crm.NodeID]*auditPeer{}
	var wg sync.WaitGroup
	defer wg.Wait()
	for concurrency.Sleep(ctx, auditPollInterval) {
		members, err := n.master.Membership()
		if err != nil {
			continue // the master has no data yet
		}
		for id, m := range members.Nodes {
			if m.Role != auth.RoleMaster || !m.Active || id == n.id.Node || m.SyncAddr == "" {
				delete(peers, id)
				continue
			}
			if peers[id] == nil {
				peers[id] = &auditPeer{log: n.audit.NewReader(n.audit.Head().Size), copies: map[string]audit.Head{}}
			}
			if p := peers[id]; !p.busy.Load() && p.retry.ready(time.Now()) {
				p.busy.Store(true)
				wg.Go(func() {
					defer p.busy.Store(false)
					err := concurrency.CatchPanic(n.log(), func() error { return a.updateMaster(ctx, id, m.SyncAddr, p) })
					if p.retry.record(err, time.Now()); err != nil {
						n.log().Debug("failed to send audit entries to another master; will retry", "master", id, "error", err)
					}
				})
			}
		}
	}
}

// updateMaster sends another master what it may lack. A log that fails does not stop the others.
func (a *auditSync) updateMaster(ctx context.Context, id crm.NodeID, addr string, p *auditPeer) error {
	n := a.node
	copies, listErr := n.auditArchive.Copies()
	copies = slices.DeleteFunc(copies, func(c audit.Copy) bool { return c.Node == id || p.copies[c.Dir] == c.Head })
	sendOwn := n.audit.HasActivity(p.position)
	if len(copies) == 0 && !sendOwn {
		return listErr
	}
	return a.exchange(ctx, addr, func(c *peer.Stream) error {
		firstErr := listErr
		send := func(node crm.NodeID, r *audit.Reader) (end int64, ok bool) {
			end, err := r.Send(func(x audit.Excerpt) (int64, error) { return sendExcerpt(c, node, x.Data) })
			firstErr = cmp.Or(firstErr, err)
			return end, err == nil
		}
		if sendOwn {
			if end, ok := send(n.id.Node, p.log); ok {
				p.position = end
			}
		}
		for _, stored := range copies {
			if _, ok := send(stored.Node, stored.NewReader()); ok {
				p.copies[stored.Dir] = stored.Head
			}
		}
		return firstErr
	})
}

func (a *auditSync) exchange(ctx context.Context, addr string, fn func(*peer.Stream) error) error {
	n := a.node
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, expectUpstream(n), auth.ALPNAudit)
	return peer.Exchange(ctx, n.env.Dial, addr, config, func(c *peer.Stream) error {
		c.SetLowPriority()
		return fn(c)
	})
}

func sendExcerpt(c io.ReadWriter, node crm.NodeID, data []byte) (next int64, err error) {
	request, err := binary.Append(nil, binary.BigEndian, auditHeader{uint32(node), uint32(len(data))})
	if err == nil {
		_, err = c.Write(append(request, data...))
	}
	if err == nil {
		err = binary.Read(c, binary.BigEndian, &next)
	}
	if err == nil && next < 0 {
		err = errAuditRefused
	}
	return next, err
}

// serve receives excerpts from an authenticated node.
func (a *auditSync) serve(ctx context.Context, c io.ReadWriter, from crm.NodeID) error {
	for {
		var header auditHeader
		if err := binary.Read(c, binary.BigEndian, &header); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		node := crm.NodeID(header.Node)
		caller, err := blobNode{a.node}.access(from)
		if err != nil {
			return err
		}
		if !caller.Master && !caller.ActsFor(node) || header.Size > audit.MaxExcerpt {
			return fmt.Errorf("node %d may not send %d bytes of the audit log of node %d", from, header.Size, node)
		}
		data := make([]byte, header.Size)
		if _, err := io.ReadFull(c, data); err != nil {
			return err
		}
		next, err := a.receive(ctx, node, data, caller.Master)
		if err != nil && !errors.Is(err, errAuditRefused) {
			return err
		}
		if err := binary.Write(c, binary.BigEndian, next); err != nil {
			return err
		}
	}
}

// receive stores an excerpt at a master, or forwards it at a relay, which stores nothing.
func (a *auditSync) receive(ctx context.Context, node crm.NodeID, data []byte, fromMaster bool) (next int64, err error) {
	n := a.node
	if n.master != nil {
		if next, err = n.auditArchive.Receive(node, data, fromMaster); err == nil {
			return next, nil
		}
		if a.refusals.Take(fmt.Sprint(node), time.Now()) == 0 {
			n.log().Error("refused audit entries", "of_node", node, "error", err)
			n.app.RaiseAlert(codeAuditNotSent, fmt.Sprintf("master %d cannot store the audit entries of node %d: %.300v", n.id.Node, node, err))
		}
		return auditRefused, errAuditRefused
	}
	select {
	case a.forwarding <- struct{}{}:
		defer func() { <-a.forwarding }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	upstream := n.upstreamAddr()
	if upstream == "" || a.mustYield() {
		return 0, errAuditYields
	}
	err = a.exchange(ctx, upstream, func(c *peer.Stream) (err error) {
		next, err = sendExcerpt(c, node, data)
		return err
	})
	return next, err
}

// open opens a master's archive, or registers a replica's problem.
func (a *auditSync) open(n *Node) (err error) {
	a.node, a.refusals.Burst, a.refusals.Every = n, 1, 24*time.Hour
	if n.id.Role != auth.RoleMaster {
		a.forwarding = make(chan struct{}, 1)
		n.problems.add(a.problem)
		return nil
	}
	n.auditArchive, err = audit.OpenArchive(audit.ArchiveConfig{
		LogDir: n.settings.DataPath("audit"), CA: n.ca, Logger: n.log(),
		NodeBytes: int64(n.settings.AuditMB) << 20, TotalBytes: n.env.Quota.StorageBytes(),
		OnFork: func(node crm.NodeID, entry int64) {
			const message = "node %d has sent a second version of its audit log from entry %d on, and both versions are kept; " +
				"find out whether its disk was restored, copied or modified"
			n.app.RaiseAlert(crm.CodeTampered, fmt.Sprintf(message, node, entry))
		},
	})
	return err
}

func (a *auditSync) problem() *api.NodeProblem {
	if !a.stuck.Load() {
		return nil
	}
	return &api.NodeProblem{Code: codeAuditNotSent, Message: "Audit entries are not reaching the masters, so only this node has them",
		Remedy: "Ask an administrator to check the review queue and the masters' logs."}
}
