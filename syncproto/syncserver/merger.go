package syncserver

import (
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A merger merges the feeds of several territories in position order.
type merger struct{ iterators []*territoryIterator }

// A territoryIterator iterates over the remaining entries of one territory's feed.
type territoryIterator struct {
	territory crm.TerritoryID
	pull      func() (store.FeedEntry, error, bool)
	stop      func()
	entry     store.FeedEntry
	at        syncproto.Position
}

func (p *packer) newMerger() (*merger, error) {
	m := &merger{}
	for _, t := range sortedKeys(p.territories) {
		from := p.territories[t].sentUpTo
		it := &territoryIterator{territory: t}
		it.pull, it.stop = iter.Pull2(p.tx.Feed(t, from.CompleteRev()))
		m.iterators = append(m.iterators, it)
		for first := true; first || it.pull != nil && it.at.Compare(from) <= 0; first = false {
			if err := it.advance(); err != nil {
				m.stop()
				return nil, err
			}
		}
	}
	m.reorder()
	return m, nil
}

// advance reads the next entry. If there is none, it sets pull to nil.
func (it *territoryIterator) advance() error {
	e, err, ok := it.pull()
	if err != nil {
		return err
	}
	if !ok {
		it.pull = nil
		return nil
	}
	it.entry, it.at = e, positionOf(it.territory, e)
	return nil
}

// reorder removes exhausted iterators and moves the one with the lowest position to the front.
func (m *merger) reorder() {
	active := m.iterators[:0]
	for _, it := range m.iterators {
		if it.pull == nil {
			it.stop()
			continue
		}
		active = append(active, it)
		if n := len(active) - 1; active[n].at.Compare(active[0].at) < 0 {
			active[0], active[n] = active[n], active[0]
		}
	}
	m.iterators = active
}

func (m *merger) more() bool { return len(m.iterators) > 0 }

func (m *merger) head() (syncproto.Position, store.FeedEntry) {
	return m.iterators[0].at, m.iterators[0].entry
}

func (m *merger) next() error {
	if err := m.iterators[0].advance(); err != nil {
		return err
	}
	m.reorder()
	return nil
}

func (m *merger) stop() {
	for _, it := range m.iterators {
		it.stop()
	}
}

func positionOf(t crm.TerritoryID, e store.FeedEntry) syncproto.Position {
	return syncproto.Position{Rev: e.Rev, Entity: e.Entity, ID: e.ID, Territory: t}
}
