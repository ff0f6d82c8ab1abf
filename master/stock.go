package master

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// tendStock adds what the stock catalogue of this release has and the metadata lacks.
func (m *Master) tendStock(ctx context.Context) error {
	if m.cfg.Stock == nil {
		return nil
	}
	select {
	case <-m.founding:
		defer func() { m.founding <- struct{}{} }()
	default:
		return nil
	}
	var lacking []crm.Request
	err := m.ledger.db().View(func(tx *store.Tx) error {
		if tx.Schema().Version == m.stocked {
			return nil
		}
		if lacking = m.cfg.Stock(tx.Schema()); len(lacking) == 0 {
			m.stocked = tx.Schema().Version
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, req := range lacking {
		if err == nil {
			err = m.establish(ctx, req)
		}
	}
	if err != nil || len(lacking) == 0 {
		return err
	}
	m.log.Info("the stock catalogue has grown with this release", "entities", len(lacking))
	return m.ledger.waitRev(ctx, m.ledger.evaluated())
}
