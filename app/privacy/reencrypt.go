package privacy

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// reencryptInterval is how often changed records are checked.
	reencryptInterval = time.Second
	// sweepInterval is how often all encrypted values are checked.
	sweepInterval = 24 * time.Hour
	// rootKeyRetention is how long a replaced root key is kept. By then, records deleted while it was current
	// can no longer be restored, and offline branches have reconnected.
	rootKeyRetention = 90 * 24 * time.Hour
	// reencryptBatchSize is the maximum number of records in one edit.
	reencryptBatchSize = 100
)

// A Reencryptor is the leader's background task that re-encrypts values that are not under the current
// key, because their record has moved to another territory or the root key has been rotated. It checks
// records as they change, and all records once a day. All fields are required.
type Reencryptor struct {
	Node     app.Node // from [app.App.TrustedNode]
	Site     string   // name of the node's site
	Keys     *keyring.Keeper
	IsLeader func() bool
	Now      func() time.Time
	Logger   *slog.Logger
}

// Run re-encrypts values until ctx ends, and then returns nil. A step that fails is logged and retried.
func (re *Reencryptor) Run(ctx context.Context) error {
	tick := time.NewTicker(reencryptInterval)
	defer tick.Stop()
	var lastSweep time.Time
	var sweptRoot fieldcrypt.RootID
	var checked crm.Rev // the changes up to this revision need no re-encryption
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		root := re.Keys.Ring().ActiveRoot(re.Now())
		if root == nil || !re.IsLeader() {
			lastSweep = time.Time{}
			continue
		}
		var rev crm.Rev
		var err error
		if re.Now().Sub(lastSweep) < sweepInterval && root.ID == sweptRoot {
			rev, err = re.checkChanges(ctx, checked)
		} else if rev, err = re.sweep(ctx); err == nil {
			lastSweep, sweptRoot = re.Now(), root.ID
		}
		if err == nil {
			checked = rev
		} else if ctx.Err() == nil {
			re.Logger.Warn("failed to re-encrypt values with the current keys; will retry", "error", err)
		}
	}
}

// checkChanges re-encrypts the records that changed after revision since, and returns the revision up to which it
// has done so. It reads the feed, because a subscription misses changes during a bulk write.
func (re *Reencryptor) checkChanges(ctx context.Context, since crm.Rev) (crm.Rev, error) {
	var changed []store.FeedEntry
	f, err := re.Node.Read(ctx, app.Local, func(r *store.Reader) error {
		entities := encryptedEntities(r.Schema())
		for c, err := range r.ChangesAfter(since) {
			if err != nil {
				return err
			}
			if !c.Deleted && c.Entity >= crm.FirstEntity && slices.Contains(entities, c.Entity) {
				changed = append(changed, c)
			}
		}
		return nil
	})
	for page := range slices.Chunk(changed, query.MaxLimit) {
		if err == nil {
			_, err = re.reencrypt(ctx, func(r *store.Reader) ([]*crm.Record, error) { return liveRecords(r, page) })
		}
	}
	return f.Rev, err
}

// liveRecords returns those of the changed records that still exist.
func liveRecords(r *store.Reader, changed []store.FeedEntry) (out []*crm.Record, err error) {
	for _, c := range changed {
		rec, err := r.Record(c.Entity, c.ID)
		if err != nil {
			return nil, err
		}
		if rec != nil && !rec.Deleted {
			out = append(out, rec)
		}
	}
	return out, nil
}

func encryptedEntities(s *crm.Schema) (out []crm.EntityID) {
	for _, e := range s.Entities {
		if len(encryptedFields(e)) > 0 {
			out = append(out, e.ID)
		}
	}
	return out
}

func encryptedFields(e *crm.Entity) (out []*crm.Field) {
	for _, f := range e.Fields {
		if f.Kind == crm.Encrypted {
			out = append(out, f)
		}
	}
	return out
}

// sweep re-encrypts, page by page, all values that are under an old key, and then drops the root keys that
// are no longer needed. It returns the revision at which it began.
func (re *Reencryptor) sweep(ctx context.Context) (crm.Rev, error) {
	var entities []crm.EntityID
	f, err := re.Node.Read(ctx, app.Local, func(r *store.Reader) error {
		entities = encryptedEntities(r.Schema())
		return nil
	})
	rejected := 0
	for _, id := range entities {
		l := query.List{Limit: query.MaxLimit}
		for more := true; more && err == nil; more = l.Cursor != "" {
			var n int
			n, err = re.reencrypt(ctx, func(r *store.Reader) ([]*crm.Record, error) {
				l.Entity = r.Schema().EntityByID(id)
				page, err := r.List(l)
				l.Cursor = page.Next
				return page.Records, err
			})
			rejected += n
		}
	}
	if err != nil || rejected > 0 { // the old keys are still needed
		return f.Rev, err
	}
	return f.Rev, re.Keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		return r.DropSuperseded(re.Now().Add(-rootKeyRetention)), nil
	})
}

// reencrypt calls read to get records, and re-encrypts those of their values that are under an old key. It
// returns the number of records that stay unchanged because the masters rejected the edit.
func (re *Reencryptor) reencrypt(ctx context.Context, read func(*store.Reader) ([]*crm.Record, error)) (rejected int, err error) {
	var ops []crm.Op
	_, err = re.Node.Read(ctx, app.Local, func(r *store.Reader) error {
		ops = ops[:0]
		records, err := read(r)
		if err != nil {
			return err
		}
		encryptor := re.Keys.Encryptor(r, re.Site)
		for _, rec := range records {
			if crm.IsCredentialCopy(rec) { // a copy is updated together with the original credential
				continue
			}
			op := crm.Op{Kind: crm.OpPatch, Entity: rec.Entity, Record: rec.ID, BaseVersion: r.Version(rec)}
			for _, f := range encryptedFields(r.Schema().EntityByID(rec.Entity)) {
				v := rec.Value(f.ID)
				if v.IsNull() || encryptor.UsesCurrentKeys(v, rec.ID, fieldcrypt.KeyTerritory(rec)) {
					continue
				}
				reencrypted, err := encryptor.Reencrypt(v, f, rec)
				if err != nil {
					re.Logger.Debug("skipping encrypted value that cannot be re-encrypted", "record", rec.ID, "field", f.Name, "error", err)
					continue
				}
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: reencrypted})
			}
			if len(op.Cells) > 0 {
				ops = append(ops, op)
			}
		}
		return nil
	})
	for len(ops) > 0 && err == nil {
		batch := ops[:min(len(ops), reencryptBatchSize)]
		ops = ops[len(batch):]
		var n int
		n, err = re.commitBisect(ctx, batch)
		rejected += n
	}
	return rejected, err
}

// commitBisect commits ops and returns how many were rejected. It splits a rejected edit in half and
// retries, so that one record that violates a rule does not keep the others under old keys.
func (re *Reencryptor) commitBisect(ctx context.Context, ops []crm.Op) (rejected int, err error) {
	_, err = re.Node.Commit(ctx, crm.Request{Actor: app.ClusterActor, Intent: crm.IntentReencrypt, Ops: ops})
	switch code := crm.CodeOf(err); {
	case err == nil:
		return 0, nil
	case code == crm.CodeUnavailable || code == crm.CodeNoLeader || code == crm.CodeTimeout || code == crm.CodeStale:
		return 0, err
	case len(ops) == 1:
		re.Logger.Warn("re-encryption of a record was rejected; keeping its old keys", "record", ops[0].Record, "error", err)
		return 1, nil
	}
	first, err := re.commitBisect(ctx, ops[:len(ops)/2])
	second, secondErr := re.commitBisect(ctx, ops[len(ops)/2:])
	return first + second, errors.Join(err, secondErr)
}
