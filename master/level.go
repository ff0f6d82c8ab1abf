package master

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/session"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// levelTimelines is the level of decision logic from which on Mutations name
// their Timeline: every voter decodes version 2.
const levelTimelines = 2

// levelRelays is the level from which on a master may be kept from voting.
const levelRelays = 3

// levelPoison is the level from which on a Mutation may be logged as poison.
const levelPoison = 3

// levelBackups is the level from which on backups are announced.
const levelBackups = 2

// speech returns what the masters' own edits are written in: the lineage of the
// records, and whether every voter reads that a Mutation names its Timeline.
func speech(tx *store.Tx) (l crm.Lineage, named bool, err error) {
	level, err := session.LevelIn(tx)
	if err != nil {
		return l, false, err
	}
	l, err = tx.Lineage()
	return l, level >= levelTimelines, err
}

// activate turns on a level. A master that does not know it halts: it would go
// another way than the others.
func (f *FSM) activate(e ActivateEntry) error {
	if err := f.knows(e.Level); err != nil {
		return err
	}
	return f.raise(session.MetaLevel, e.Level)
}

// knows returns an error of code protocol_version for a level above this
// master's.
func (f *FSM) knows(level uint64) error {
	if level <= uint64(f.cfg.Level) {
		return nil
	}
	return &crm.Error{Code: syncproto.CodeVersion, Op: "decide", Item: f.data.Path(), Message: fmt.Sprintf(
		"the masters have activated version %d, and this one knows %d at most; a cluster does not go back: upgrade this program, or raise its setting protocol", level, f.cfg.Level)}
}

// level returns the level that the log has activated.
func (m *Master) level() (level uint16, err error) {
	err = m.ledger.db().View(func(tx *store.Tx) (err error) {
		level, err = session.LevelIn(tx)
		return err
	})
	return level, err
}

// tendLevel activates the newest level that every master knows, unless one of them holds it back.
func (m *Master) tendLevel(ctx context.Context) error {
	level, err := m.level()
	if err != nil || level >= m.cfg.Protocol {
		return err
	}
	s, err := m.Upgrade(ctx)
	if err != nil || s.Held() {
		return err
	}
	_, err = m.activateCommon(ctx, s)
	return err
}

// Shared returns the newest version that all nodes speak: the masters have activated it, and every
// replica that is waited for has said so.
func (m *Master) Shared() (level uint16, err error) {
	err = m.ledger.db().View(func(tx *store.Tx) (err error) {
		level, _, err = m.shared(tx)
		return err
	})
	return level, err
}

// shared returns the newest version that the masters have activated and every replica
// speaks that is waited for, and the node that holds it back, 0 if none does. The feed shows
// all of them the definitions of entities and fields, and one that cannot read them stands still.
func (m *Master) shared(tx *store.Tx) (level uint16, slowest crm.NodeID, err error) {
	if level, err = session.LevelIn(tx); err != nil {
		return 0, 0, err
	}
	ros, err := m.server.Rosters().At(tx)
	if err != nil {
		return 0, 0, err
	}
	for n, err := range awaited(tx, ros, m.now()) {
		if err != nil {
			return 0, 0, err
		}
		if speaks := ros.Nodes[n.Node].Protocol; speaks < level {
			level, slowest = speaks, n.Node
		}
	}
	return level, slowest, nil
}
