package master

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Subscribe returns a channel of future changes. Each change is sent after it is readable on this master.
// See [store.Subscribers] for when the channel is closed.
func (m *Master) Subscribe(ctx context.Context) <-chan crm.Change { return m.changes.Subscribe(ctx) }

// changeLoop reads the changes of each database commit, publishes them to subscribers and updates the
// conflict metrics.
func (m *Master) changeLoop(ctx context.Context) error {
	lastRev := m.raftNode.Head()
	for {
		changed := m.raftNode.Changed()
		list, head, err := m.changesAfter(lastRev)
		if err != nil {
			return err
		}
		m.changes.Publish(list)
		lastRev = head
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// changesAfter returns the changes after revision since in revision order, and the latest revision. It stops
// collecting changes once there are more than a subscriber can buffer.
func (m *Master) changesAfter(since crm.Rev) (list []crm.Change, head crm.Rev, err error) {
	err = m.raftNode.DB().View(func(tx *store.Tx) error {
		if head, err = tx.Rev(); err != nil || head == since {
			return err
		}
		for e, err := range tx.ChangesAfter(since) {
			if err != nil {
				return err
			}
			change, err := m.changeOf(tx, e)
			if err != nil {
				return err
			}
			if len(list) <= store.MaxUnreadChanges {
				list = append(list, change)
			}
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b crm.Change) int { return cmp.Compare(a.Rev, b.Rev) })
	return list, head, err
}

func (m *Master) changeOf(tx *store.Tx, e store.FeedEntry) (crm.Change, error) {
	change := crm.Change{Entity: e.Entity, Record: e.ID, Rev: e.Rev, Deleted: e.Deleted}
	if e.Entity != crm.EntityReview {
		return change, nil
	}
	r, err := tx.Record(e.Entity, e.ID)
	if r != nil {
		m.cfg.Metrics.countReview(r)
	}
	return change, err
}
