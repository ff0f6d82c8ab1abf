package privacy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// resealEvery is the time between two checks of the records that have changed.
	resealEvery = time.Second
	// sweepEvery is the time between two looks at all sealed values.
	sweepEvery = 24 * time.Hour
	// dropAfter is how long after it was replaced a root is dropped. By then nobody restores a
	// record that was deleted under it, and a branch that was cut off is back.
	dropAfter = 90 * 24 * time.Hour
	// resealed bounds the records of one edit.
	resealed = 100
)

// A Resealer is the background task by which the leader re-encrypts values that are not under the
// current key: their record has moved to another territory, or there is a new root key. It checks
// the records that change, and all records once a day. All fields are required.
type Resealer struct {
	Node    app.Node // from [app.App.Trusted]
	Site    string   // name of the node's site
	Keys    *keyring.Keeper
	Leading func() bool
	Now     func() time.Time
	Logger  *slog.Logger
}

// Run works until ctx ends and then returns nil. A step that fails is logged and retried.
func (s *Resealer) Run(ctx context.Context) error {
	tick := time.NewTicker(resealEvery)
	defer tick.Stop()
	var changes <-chan crm.Change
	var swept time.Time
	var under fieldcrypt.RootID
	changed := map[store.RecordKey]bool{}
	for {
		if changes == nil {
			changes, swept = s.Node.Subscribe(ctx), time.Time{}
		}
		select {
		case <-ctx.Done():
			return nil
		case c, open := <-changes:
			if !open {
				changes = nil
			} else if !c.Deleted && c.Entity >= crm.FirstEntity {
				changed[store.RecordKey{Entity: c.Entity, ID: c.Record}] = true
			}
			continue
		case <-tick.C:
		}
		root := s.Keys.Ring().Current(s.Now())
		if root == nil || !s.Leading() {
			clear(changed)
			swept = time.Time{}
			continue
		}
		var err error
		if s.Now().Sub(swept) >= sweepEvery || root.ID != under {
			clear(changed)
			if err = s.sweep(ctx); err == nil {
				swept, under = s.Now(), root.ID
			}
		} else if len(changed) > 0 {
			_, err = s.sealAnew(ctx, func(r *store.Reader) (out []*crm.Record, err error) {
				for k := range changed {
					if e := r.Schema().EntityByID(k.Entity); e == nil || len(sealedFields(e)) == 0 {
						continue
					}
					rec, err := r.Record(k.Entity, k.ID)
					if err != nil {
						return nil, err
					}
					if rec != nil && !rec.Deleted {
						out = append(out, rec)
					}
				}
				return out, nil
			})
			if err == nil {
				clear(changed)
			}
		}
		if err != nil && ctx.Err() == nil {
			s.Logger.Warn("sealed values are not all under the newest keys yet", "error", err)
		}
	}
}

func sealedFields(e *crm.Entity) (out []*crm.Field) {
	for _, f := range e.Fields {
		if f.Kind == crm.Sealed {
			out = append(out, f)
		}
	}
	return out
}

// sweep looks at all sealed values, page by page, and then drops roots that nobody needs.
func (s *Resealer) sweep(ctx context.Context) error {
	var entities []string
	_, err := s.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		entities = entities[:0]
		for _, e := range r.Schema().Entities {
			if len(sealedFields(e)) > 0 {
				entities = append(entities, e.Name)
			}
		}
		return nil
	})
	stay := 0
	for _, name := range entities {
		l := query.List{Limit: query.MaxLimit}
		for more := true; more && err == nil; more = l.Cursor != "" {
			var some int
			some, err = s.sealAnew(ctx, func(r *store.Reader) ([]*crm.Record, error) {
				l.Entity = r.Schema().Entity(name)
				page, err := r.List(l)
				l.Cursor = page.Next
				return page.Records, err
			})
			stay += some
		}
	}
	if err != nil || stay > 0 { // their keys are still needed
		return err
	}
	return s.Keys.Change(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) { return r.Retire(s.Now().Add(-dropAfter)), nil })
}

// sealAnew seals anew what is stale in the records that read returns, and returns how many of them
// stay as they are because the masters refuse it.
func (s *Resealer) sealAnew(ctx context.Context, read func(*store.Reader) ([]*crm.Record, error)) (stay int, err error) {
	var ops []crm.Op
	_, err = s.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		ops = ops[:0]
		records, err := read(r)
		if err != nil {
			return err
		}
		edge := s.Keys.Edge(r, s.Site)
		for _, rec := range records {
			op := crm.Op{Kind: crm.OpPatch, Entity: rec.Entity, Record: rec.ID, Seen: r.Token(rec)}
			for _, f := range sealedFields(r.Schema().EntityByID(rec.Entity)) {
				v := rec.Value(f.ID)
				if v.IsNull() || edge.Current(v, rec.ID, rec.Territory) {
					continue
				}
				anew, err := edge.Anew(v, f, rec)
				if err != nil {
					s.Logger.Debug("a sealed value stays as it is", "record", rec.ID, "field", f.Name, "error", err)
					continue
				}
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: anew})
			}
			if len(op.Cells) > 0 {
				ops = append(ops, op)
			}
		}
		return nil
	})
	for len(ops) > 0 && err == nil {
		some := ops[:min(len(ops), resealed)]
		ops = ops[len(some):]
		var refused int
		refused, err = s.commitAnew(ctx, some)
		stay += refused
	}
	return stay, err
}

// commitAnew makes the edit, and returns how many ops were refused. Then they are tried in smaller
// parts: one record that breaks a rule must not keep the others under old keys.
func (s *Resealer) commitAnew(ctx context.Context, ops []crm.Op) (refused int, err error) {
	_, err = s.Node.Commit(ctx, crm.Request{Actor: app.ClusterActor, Intent: crm.IntentSealAnew, Ops: ops})
	switch code := crm.CodeOf(err); {
	case err == nil:
		return 0, nil
	case code == crm.CodeUnavailable || code == crm.CodeNoLeader || code == crm.CodeTimeout || code == crm.CodeStale:
		return 0, err
	case len(ops) == 1:
		s.Logger.Warn("a sealed value stays under older keys, which are kept for it", "record", ops[0].Record, "error", err)
		return 1, nil
	}
	first, err := s.commitAnew(ctx, ops[:len(ops)/2])
	second, other := s.commitAnew(ctx, ops[len(ops)/2:])
	return first + second, errors.Join(err, other)
}
