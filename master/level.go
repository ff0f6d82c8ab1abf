package master

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// activate turns on a level. A master that does not know it halts: it would go
// another way than the others.
func (f *FSM) activate(e ActivateEntry) error {
	if err := f.knows(e.Level); err != nil {
		return err
	}
	return f.raise(syncserver.MetaLevel, e.Level)
}

// knows returns an error of code protocol_version for a level above this
// master's.
func (f *FSM) knows(level uint64) error {
	if level <= uint64(f.cfg.Level) {
		return nil
	}
	return &crm.Error{Code: syncproto.CodeVersion, Op: "decide", Item: f.data.Path(), Message: fmt.Sprintf(
		"the masters have activated version %d, and this one knows %d at most; a cluster does not go back: upgrade this program", level, f.cfg.Level)}
}

// level returns the level that the log has activated.
func (m *Master) level() (level uint16, err error) {
	err = m.ledger.db().View(func(tx *store.Tx) (err error) {
		level, err = syncserver.LevelIn(tx)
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
