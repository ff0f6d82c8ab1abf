package store

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// maxMaskBytes limits the masks of a columnSet. At one bit per record, it is enough for 500 users and 500,000 records.
const maxMaskBytes = 32 << 20

// A visibilityCache caches which records of a columnSet each user can see. It checks a record again only if the user's
// access or the record's inputs have changed, and does so in memory. It is safe for concurrent use.
type visibilityCache struct {
	bytes  atomic.Int64 // estimated size
	checks atomic.Int64 // see ColumnStats.AccessChecks

	mu    sync.Mutex // protects masks and its contents
	masks *maskSet   // nil if not loaded
}

// A maskSet holds the masks for the rows of tables, and the inputs from which they are computed.
type maskSet struct {
	tables    *report.Tables
	inputs    *accessInputs
	byKey     map[maskKey]mask
	maskBytes int
}

type maskKey struct {
	actor  string
	action access.Action
	entity crm.EntityID
}

// A mask holds the rows that a scope with the fingerprint could read at one value of accessInputs.clock.
type mask struct {
	fingerprint access.Fingerprint
	clock       int
	rows        report.RowSet
}

// visibleRecords returns the records visible to rd, for each entity in needs of which rd does not show all
// records. tables must hold the data as of state, which is that of rd, or zero if rd is writable. The result belongs to
// the caller. An entity for which [access.Scope.DecidesFromInputs] is false is scanned on every call.
func (s *visibilityCache) visibleRecords(
	ctx context.Context, rd *Reader, tables *report.Tables, state readerState, needs []report.Need,
) (report.Visibility, error) {
	if rd.scope == nil {
		return nil, nil
	}
	visible := report.Visibility{}
	for _, n := range needs {
		e := n.Entity.ID
		if _, done := visible[e]; done || rd.ShowsAll(e) {
			continue
		}
		var err error
		if state != (readerState{}) && rd.scope.DecidesFromInputs(n.Entity) {
			visible[e], err = s.fromInputs(ctx, rd, tables, state, e)
		} else {
			visible[e], err = s.fromRecords(ctx, rd, tables, e)
		}
		if err != nil {
			return nil, err
		}
	}
	return visible, nil
}

func (s *visibilityCache) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.masks = nil
	s.bytes.Store(0)
}

func (s *visibilityCache) fromRecords(ctx context.Context, rd *Reader, tables *report.Tables, e crm.EntityID) ([]bool, error) {
	var rows report.RowSet
	var raw crm.Raw
	err := rd.forEachRawRecord(ctx, e, &raw, func(id crm.RecordID) error {
		s.checks.Add(1)
		ok, err := rd.isVisible(RecordKey{e, id}, &raw)
		if ok {
			rows.Set(tables.RowOf(e, id), true)
		}
		return err
	})
	return tables.VisibleRows(e, rows), err
}

func (s *visibilityCache) fromInputs(ctx context.Context, rd *Reader, tables *report.Tables, state readerState, e crm.EntityID) ([]bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	detached := s.masks
	s.masks = nil // an error or a panic on a corrupt page must not leave it partly updated
	masks, err := detached.at(rd.Unscoped(), tables, state)
	if err != nil {
		return nil, err
	}
	// A load serves every user, so one canceled request must not discard it.
	rows, checks, err := masks.visibleRows(context.WithoutCancel(ctx), rd, e)
	if err != nil {
		return nil, err
	}
	s.masks = masks
	s.checks.Add(int64(checks))
	s.bytes.Store(int64(masks.maskBytes + masks.inputs.bytes()))
	return tables.VisibleRows(e, rows), nil
}

// at brings the inputs of s, which may be nil, to state. If that is impossible, it returns an empty set.
func (s *maskSet) at(all *Reader, tables *report.Tables, state readerState) (*maskSet, error) {
	if s != nil && s.tables == tables {
		if changes, ok := s.inputs.state.changesBetween(state); ok {
			s.inputs.state = state
			return s, s.inputs.update(all, changes)
		}
	}
	return &maskSet{tables: tables, inputs: newAccessInputs(state), byKey: map[maskKey]mask{}}, nil
}

// visibleRows updates the mask of rd for e. It returns its rows and the number of records that it checked.
func (s *maskSet) visibleRows(ctx context.Context, rd *Reader, e crm.EntityID) (_ report.RowSet, checks int, err error) {
	all, users := rd.Unscoped(), &inputTable{}
	if def := all.Schema().Entity("user"); def != nil {
		if users, err = s.inputs.load(ctx, all, def.ID); err != nil {
			return nil, 0, err
		}
	}
	t, err := s.inputs.load(ctx, all, e)
	if err != nil {
		return nil, 0, err
	}
	scope, fingerprint, err := rd.scope.OverInputs(inputView{all, s.inputs})
	if err != nil {
		return nil, 0, err
	}
	key := maskKey{rd.actor, scope.Action(), e}
	m := s.byKey[key]
	if m.fingerprint != fingerprint || m.clock < users.changed {
		m = mask{fingerprint: fingerprint}
	}
	if t.changed <= m.clock {
		return m.rows, 0, nil
	}
	canRead := s.inputs.checker(scope, t)
	for i := range t.rows {
		r := &t.rows[i]
		if r.changed <= m.clock {
			continue
		}
		checks++
		ok, err := canRead(uint32(i))
		if err != nil {
			return nil, 0, err
		}
		if ok && r.reportRow == 0 {
			r.reportRow = s.tables.RowOf(e, r.id)
		}
		m.rows.Set(r.reportRow, ok)
	}
	m.clock = s.inputs.clock
	s.put(key, m)
	return m.rows, checks, nil
}

// put stores a mask, and evicts random masks to stay within maxMaskBytes.
func (s *maskSet) put(key maskKey, m mask) {
	s.maskBytes += m.rows.Bytes() - s.byKey[key].rows.Bytes()
	s.byKey[key] = m
	for k, evicted := range s.byKey {
		if s.maskBytes <= maxMaskBytes {
			return
		}
		s.maskBytes -= evicted.rows.Bytes()
		delete(s.byKey, k)
	}
}
