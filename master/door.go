package master

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// doorEvery is how often masters that were removed are looked for among those
	// connected.
	doorEvery = time.Second
	// askEvery is how often a master that hears of no leader asks the others
	// whether it was removed.
	askEvery = 10 * time.Second
)

// A master that was removed has a good certificate for months, and its process may
// still run, or come back with an old disk. Raft would listen to it: to a call of
// a higher term whoever makes it. So each master keeps it out, by what is decided.
//
// Simple version: the records say who was removed. What complicates it: a master
// that was removed while it led has to hand over before it goes, so it is out
// only once it has no part in Raft's configuration either. And a master that lags
// must hear those that have joined since: who is not known here gets in, for node
// numbers are never used again.

// removed returns an error of code node_removed if it is decided, as far as this
// master knows, that the node was removed.
func (l *ledger) removed(n crm.NodeID) error {
	var st syncserver.Standing
	err := l.data.View(func(tx *store.Tx) (err error) {
		st, err = l.rosters.Standing(tx, n)
		return err
	})
	if err == nil && st.Listed && !st.Facts.Active {
		err = &crm.Error{Code: crm.CodeRemoved, Op: "take part in Raft", Item: fmt.Sprintf("node %d", n),
			Message: "this master was removed from the cluster: stop it for good, and let a new one join in an empty directory"}
	}
	return err
}

// admit returns an error of code node_removed for a master that is to be kept out.
func (l *ledger) admit(n crm.NodeID) error {
	removal := l.removed(n)
	if crm.CodeOf(removal) != crm.CodeRemoved {
		return removal
	}
	servers, err := l.configured()
	if err != nil || slices.ContainsFunc(servers, func(s raft.Server) bool { return nodeOf(s.ID) == n }) {
		return err
	}
	return removal
}

// answers judges the master that answers at an address: what one acknowledges
// must not count as another's.
func (l *ledger) answers(addr string, n crm.NodeID) error {
	servers, err := l.configured()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if string(s.Address) == addr && nodeOf(s.ID) != n {
			return fmt.Errorf("node %d answers at the address of %s", n, s.ID)
		}
	}
	return l.admit(n)
}

// configured returns Raft's newest configuration. The error has code unavailable
// while Raft starts.
func (l *ledger) configured() ([]raft.Server, error) {
	select {
	case <-l.opened:
	default:
		return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "read servers", Message: "this master is starting"}
	}
	servers, _, err := l.servers()
	return servers, err
}

// watchDoor hangs up on masters that were removed while they were connected, and
// ends this one if another one says that it was.
func (l *ledger) watchDoor(ctx context.Context) {
	hangUp, ask := time.NewTicker(doorEvery), time.NewTicker(askEvery)
	defer hangUp.Stop()
	defer ask.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangUp.C:
			l.stream.hangUp(l.admit)
		case <-ask.C:
			if id, _, _ := l.leader(); id == "" {
				l.askStanding(ctx)
			}
		}
	}
}

// askStanding asks the other masters that this one knows, all at once.
func (l *ledger) askStanding(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askEvery)
	defer cancel()
	servers, err := l.configured()
	if err != nil {
		return
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	for _, s := range servers {
		if s.ID == l.cfg.ID {
			continue
		}
		asking.Go(func() {
			err := l.stream.askStanding(ctx, string(s.Address))
			if crm.CodeOf(err) == crm.CodeRemoved {
				l.fatal(err)
			} else if err != nil {
				l.cfg.Logger.Debug("a master did not say whether this one was removed", "master", s.ID, "error", err)
			}
		})
	}
}
