package replica

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// announceEvery is the time between two looks at the node's own record.
	announceEvery = 10 * time.Second
	// witnessEvery is the least time between two heads: every branch hears of each.
	witnessEvery = time.Hour
)

// An announcement is an edit of the node's own record that is made once a session at most.
type announcement struct {
	edit func(context.Context) (done bool, err error)
	in   *Talk // in which it was made
}

// say makes the edit unless it was made in t. One that has failed does not count: a session may last for weeks,
// and a relay's branches or the cluster's upgrade would wait as long.
func (a *announcement) say(ctx context.Context, t *Talk) error {
	if t == nil || t == a.in {
		return nil
	}
	done, err := a.edit(ctx)
	if done && err == nil {
		a.in = t
	}
	return err
}

// keepAnnounced makes the node's record say where it serves others, or that it
// does not, once a session in case the masters do not agree, and how far the node's log is.
func (r *Replica) keepAnnounced(ctx context.Context) error {
	tick := time.NewTicker(announceEvery)
	defer tick.Stop()
	address, version := announcement{edit: r.Announce}, announcement{edit: r.TellProtocol}
	var told time.Time
	for {
		r.mu.Lock()
		t := r.link.talk
		r.mu.Unlock()
		if err := address.say(ctx, t); err != nil {
			r.cfg.Logger.Warn("the node's record was not brought up to date", "error", err)
		}
		if err := version.say(ctx, t); err != nil {
			r.cfg.Logger.Warn("the masters were not told which version this node speaks", "error", err)
		}
		if now := r.cfg.Now(); now.Sub(told) >= witnessEvery {
			done, err := r.TellWitness(ctx)
			if err != nil {
				r.cfg.Logger.Warn("the masters were not told how far the log of who saw what is", "error", err)
			}
			if done || err != nil {
				told = now
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// Announce makes the edit by which the node says where it serves others, or that
// it does not, and reports whether it had anything to say to the masters with
// whom it is in session. Run asks for it.
func (r *Replica) Announce(ctx context.Context) (done bool, err error) {
	own, err := r.announces()
	want := ""
	if r.cfg.Relay != nil {
		want = r.cfg.Relay.Address
	}
	if err != nil || !own.Active || own.Sync == want {
		return false, err
	}
	r.cfg.Logger.Info("the node says where it serves others", "address", want)
	return true, r.announce(ctx, own, crm.NodeSync, crm.TextValue(want))
}

// TellProtocol makes the edit by which the masters learn the newest version that the node
// speaks, and reports whether they did not know. Run asks for it.
func (r *Replica) TellProtocol(ctx context.Context) (done bool, err error) {
	own, err := r.announces()
	if err != nil || !own.Active || own.Protocol == r.cfg.Protocol {
		return false, err
	}
	return true, r.announce(ctx, own, crm.NodeProtocol, crm.IntegerValue(int64(r.cfg.Protocol)))
}

// TellWitness makes the edit by which the masters learn the head of the node's log, and
// reports whether there was one to tell. Run asks for it.
func (r *Replica) TellWitness(ctx context.Context) (done bool, err error) {
	if r.cfg.Witness == nil {
		return false, nil
	}
	own, err := r.announces()
	head := r.cfg.Witness()
	if err != nil || !own.Active || own.Witness == head || r.cfg.Now().Sub(own.Told) < witnessEvery {
		return false, err
	}
	return true, r.announce(ctx, own, crm.NodeWitness, crm.TextValue(head))
}

// Roster returns who belongs to the cluster as far as this node knows.
func (r *Replica) Roster() (ros *serving.Roster, err error) {
	err = r.base.View(func(tx *store.Tx) error {
		ros, err = r.rosters.At(tx)
		return err
	})
	return ros, err
}

// announces returns the node's record as it is here. It is not Active unless the node is
// in session.
func (r *Replica) announces() (own serving.NodeFacts, err error) {
	r.mu.Lock()
	t := r.link.talk
	r.mu.Unlock()
	if t == nil || r.Ready() != nil {
		return own, nil
	}
	ros, err := r.Roster()
	if err == nil {
		own = ros.Nodes[r.cfg.ID.Node]
	}
	return own, err
}

func (r *Replica) announce(ctx context.Context, own serving.NodeFacts, f crm.FieldID, v crm.Value) error {
	_, err := r.Commit(ctx, crm.Request{Actor: "cluster", Intent: "node.announce", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: own.Record,
		Seen: own.Token, Cells: []crm.Input{{Field: f, Value: v}}}}})
	return err
}
