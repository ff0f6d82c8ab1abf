package privacy

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// sweepInterval is how often all encrypted values are checked.
	sweepInterval = 24 * time.Hour
	// reencryptBatchSize is the maximum number of records in one edit.
	reencryptBatchSize = 100
)

// ReencryptTask re-encrypts values that are not under the current key, because their record has moved to another
// territory or the root key has been rotated. It checks changed records every second, and all records once a day. site
// is the name of the node's site.
func ReencryptTask(a *app.App, site string) queue.Task {
	re := reencryptor{a.Env(), a.TrustedNode(app.System), site}
	return queue.Task{Kind: "reencrypt", Serial: true, NewScanner: re.newScanner, Run: re.run}
}

type reencryptor struct {
	app.Env
	node app.Node
	site string
}

// newScanner returns a scanner that also drops old root keys, once a check of all records finds that none needs them.
func (re reencryptor) newScanner() queue.Scanner {
	var lastSweep time.Time
	var sweptRoot fieldcrypt.RootID
	var checked crm.Rev
	return func(ctx context.Context, c *app.Call) ([]queue.Work, error) {
		now, since := c.App.Now(), checked
		root := re.Keys.Ring().ActiveRoot(re.Keys.Now())
		if root == nil {
			return nil, nil
		}
		if now.Sub(lastSweep) >= sweepInterval || root.ID != sweptRoot {
			since, lastSweep, sweptRoot = 0, now, root.ID
		}
		var cutoff time.Time
		if since == 0 { // before the check of the records, so that an edit that arrives in between is seen
			var err error
			if cutoff, err = re.retirementCutoff(ctx, now); err != nil {
				return nil, err
			}
		}
		stale, rev, err := re.findStale(ctx, since, 1)
		switch checked = rev; {
		case len(stale) > 0:
			return []queue.Work{{Since: since}}, err
		case since > 0 || err != nil:
			return nil, err
		}
		return nil, re.Keys.Update(func(r *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
			return r.DropSuperseded(cutoff), nil
		})
	}
}

func (re reencryptor) run(ctx context.Context, a *queue.Attempt) error {
	stale, _, err := re.findStale(ctx, queue.WorkOf(a.Job).Since, math.MaxInt)
	if err != nil {
		return err
	}
	return queue.RunBatches(ctx, a, stale, reencryptBatchSize, func(batch []crm.RecordRef) error {
		ops, err := re.patches(ctx, batch)
		if len(ops) == 0 || err != nil {
			return err
		}
		return re.commitBisect(ctx, ops)
	})
}

// findStale returns the records that changed after revision since and need re-encryption, and the revision at which it
// began. It stops once it has found enough. It reads the feed, because a subscription misses changes during a bulk write.
func (re reencryptor) findStale(ctx context.Context, since crm.Rev, enough int) (stale []crm.RecordRef, _ crm.Rev, _ error) {
	var changed []crm.RecordRef
	f, err := re.node.Read(ctx, app.Local, func(r *store.Reader) error {
		entities := sync.OnceValue(func() []crm.EntityID { return encryptedEntities(r.Schema()) }) // most scans find no change
		for c, err := range r.ChangesAfter(since) {
			if err != nil {
				return err
			}
			if !c.Deleted && (c.Entity != crm.EntityCredential || since == 0) && slices.Contains(entities(), c.Entity) {
				changed = append(changed, crm.RecordRef{Entity: c.Entity, ID: c.ID})
			}
		}
		return nil
	})
	for page := range slices.Chunk(changed, query.MaxLimit) {
		if err = cmp.Or(err, ctx.Err()); err != nil || len(stale) >= enough {
			break
		}
		var ops []crm.Op
		ops, err = re.patches(ctx, page)
		for _, op := range ops {
			stale = append(stale, op.Ref())
		}
	}
	return stale, f.Rev, err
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

// patches returns the ops that re-encrypt those values of the records that are under an old key.
func (re reencryptor) patches(ctx context.Context, refs []crm.RecordRef) (ops []crm.Op, err error) {
	_, err = re.node.Read(ctx, app.Local, func(r *store.Reader) error {
		encryptor := re.Keys.Encryptor(r, re.site)
		for _, ref := range refs {
			rec, err := r.Record(ref.Entity, ref.ID)
			if err != nil {
				return err
			}
			if rec == nil || rec.Deleted || crm.IsCredentialCopy(rec) { // a copy is updated together with the original credential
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
	return ops, err
}

// commitBisect commits ops and returns the first error. It splits a rejected edit in half and retries, so that one
// record that violates a rule does not keep the others under old keys.
func (re reencryptor) commitBisect(ctx context.Context, ops []crm.Op) error {
	_, err := re.node.Commit(ctx, crm.Request{Actor: app.ClusterActor, Intent: crm.IntentReencrypt, Ops: ops})
	switch code := crm.CodeOf(err); {
	case err == nil || ctx.Err() != nil || code == crm.CodeUnavailable || code == crm.CodeNoLeader || code == crm.CodeTimeout || code == crm.CodeStale:
		return err
	case len(ops) == 1:
		re.Logger.Warn("re-encryption of a record was rejected; keeping its old keys", "record", ops[0].Record, "error", err)
		const message = "the edit was rejected, so the old keys are kept; " +
			"see the node's log, correct the record and retry the job"
		return &crm.Error{Code: code, Op: "re-encrypt", Item: ops[0].Record.String(), Message: message}
	}
	return cmp.Or(re.commitBisect(ctx, ops[:len(ops)/2]), re.commitBisect(ctx, ops[len(ops)/2:]))
}
