package blobsync

import (
	"context"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// Uploads returns the blobs of a replica that the masters have not acknowledged, in no particular order.
func (r *Replicator) Uploads() (ids []blob.ID, err error) {
	q := &r.tasks
	q.view(func() {
		if !q.outboxLoaded {
			ids, err = q.outbox.list()
			return
		}
		for k, t := range q.all {
			if k.direction == up && t.required {
				ids = append(ids, k.id)
			}
		}
	})
	return ids, err
}

// RecentUploads returns the blobs that a replica keeps for [Config.KeepUploads], with the times of their acknowledgments.
// An upload is added here before it leaves [Replicator.Uploads]. Erased and purged content is removed from both.
func (r *Replicator) RecentUploads() (map[blob.ID]time.Time, error) { return r.tasks.pins.list() }

// Import stores a replica's upload that did not arrive over a connection, and waits until a majority of the masters
// has it. It ignores content that no record and no edit in review needs, and reports whether the blob is new at this
// master. The error has code corrupt if the content does not match id.
func (r *Replicator) Import(ctx context.Context, from crm.NodeID, id blob.ID, content io.Reader) (added bool, err error) {
	needed := false
	_, err = r.cfg.Records.Read(ctx, local, func(rd *store.Reader) error {
		ref, err := findReference(rd, id)
		if needed = ref.exists(); !needed && err == nil {
			needed, err = reviewNeedsUpload(rd, id.Owner, Access{ActsFor: func(n crm.NodeID) bool { return n == from }}, false)
		}
		return err
	})
	if err != nil || !needed {
		return false, err
	}
	stored, err := r.Has(ctx, id)
	if err == nil && !stored {
		if err = r.cfg.Store.Put(ctx, id, content); err == nil {
			r.tracker.added(id)
			r.tasks.downloaded(id)
		}
	}
	if err != nil {
		return false, err
	}
	return !stored, r.Replicate(ctx, id)
}

// MissingFrom returns the live records whose blobs were attached at a node and are not stored here.
func (r *Replicator) MissingFrom(rd *store.Reader, node crm.NodeID) (owners []*crm.Record, err error) {
	for e := range rd.Schema().BlobEntities() {
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return nil, err
			}
			if ref := referenceOf(rd.Schema(), rec); ref.exists() && ref.author == node && !r.IsLocal(ref.id) {
				owners = append(owners, rec)
			}
		}
	}
	return owners, nil
}
