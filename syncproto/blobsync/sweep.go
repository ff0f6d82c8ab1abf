package blobsync

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// Minimum ages of a blob without a record that a master removes.
const (
	orphanGrace       = time.Hour           // content precedes the edit that refers to it
	sharedOrphanGrace = 30 * 24 * time.Hour // also how long another timeline counts as a user of the store
)

var errIncomplete = &crm.Error{Code: crm.CodeUnavailable, Op: "collect file content",
	Message: "this node does not have all its records yet; will retry"}

// A sweep compares all blobs of a node with all its records. It lists the blobs first, then what holds them, and then
// the records, so that a blob that is added meanwhile never looks unused.
type sweep struct {
	r          *Replicator
	stored     map[blob.ID]time.Time // with the time of the last use
	kept       map[blob.ID]bool      // held or retained
	uploads    map[blob.ID]*task     // those of the outbox
	refs       map[blob.ID]reference
	erased     map[crm.RecordID]bool // has every record that can have a blob
	inReview   map[blob.ID]bool      // of the stored blobs without a reference
	policy     policy
	offline    bool // the masters may have been lost, so no pin expires
	resendable func() (map[crm.RecordID]bool, error)
}

func (k *tracker) sweep(ctx context.Context) error {
	k.busy <- struct{}{}
	defer func() { <-k.busy }()
	before, err := k.r.refreshCluster()
	if err != nil || before.Rev == 0 {
		return cmp.Or[error](err, errIncomplete)
	}
	s := &sweep{r: k.r, offline: len(before.Peers) == 0, resendable: sync.OnceValues(k.r.cfg.Resendable)}
	if err := s.listBlobs(ctx, before.Timeline); err != nil {
		return err
	}
	if _, err := k.r.cfg.Records.Read(ctx, local, s.readRecords); err != nil {
		return err
	}
	if after, err := k.r.refreshCluster(); err != nil || after.Timeline != before.Timeline || after.Rev < before.Rev {
		return cmp.Or[error](err, errIncomplete)
	}
	k.timeline.Store(before.Timeline)
	s.schedule(ctx)
	return errors.Join(s.reviewUploads(ctx), s.removeUnused(ctx), s.evict(ctx), k.r.cfg.Dir.Staging().Prune(s.isUnusedPartial))
}

func (s *sweep) listBlobs(ctx context.Context, timeline uint64) error {
	s.stored, s.kept = map[blob.ID]time.Time{}, map[blob.ID]bool{}
	for info, err := range s.r.cfg.Store.List(ctx) {
		if err != nil {
			return err
		}
		if s.stored[info.ID] = info.StoredAt; s.r.holds.has(info.ID.Owner) {
			s.kept[info.ID] = true
		}
	}
	replicated := maps.Clone(s.stored)
	if s.r.cfg.Retained != nil {
		retained, err := s.r.cfg.Retained(ctx)
		if err != nil {
			return err
		}
		for _, id := range retained {
			s.kept[id] = true
			delete(replicated, id)
		}
	}
	if !s.r.cfg.Replica {
		return nil
	}
	return s.listUploads(timeline, maps.Keys(replicated))
}

// listUploads reads the outbox. In a new timeline it first adds all blobs, because restored masters may lack any.
func (s *sweep) listUploads(timeline uint64, all iter.Seq[blob.ID]) error {
	q := &s.r.tasks
	same, err := q.outbox.hasTimeline(timeline)
	if err == nil && !same {
		if err = q.addUploads(slices.Collect(all)...); err == nil {
			err = q.outbox.setTimeline(timeline)
		}
	}
	if err := cmp.Or(err, q.loadOutbox()); err != nil {
		return err
	}
	s.uploads = map[blob.ID]*task{}
	q.view(func() {
		for _, t := range q.all {
			if t.direction == up && t.required {
				s.uploads[t.id] = t
			}
		}
	})
	return nil
}

func (s *sweep) readRecords(rd *store.Reader) (err error) {
	s.refs, s.erased, s.inReview = map[blob.ID]reference{}, map[crm.RecordID]bool{}, map[blob.ID]bool{}
	for rec, err := range rd.BlobOwners() {
		if err != nil {
			return err
		}
		s.erased[rec.ID] = rec.Erased()
		if ref := referenceOf(rd.Schema(), rec); ref.exists() {
			s.refs[ref.id] = ref
		}
	}
	for id := range s.stored {
		if !s.refs[id].exists() {
			if s.inReview[id], err = inReview(rd, id.Owner); err != nil {
				return err
			}
		}
	}
	s.policy, err = readPolicy(rd, s.r.cfg.Replica)
	return err
}

func (s *sweep) has(id blob.ID) bool {
	_, ok := s.stored[id]
	return ok
}

// inUse reports whether a blob must stay for now. At a replica, a download does not delay the purge of its blob.
func (s *sweep) inUse(id blob.ID) bool {
	mayStream := !s.r.cfg.Replica || s.refs[id].exists() || s.r.tasks.find(taskKey{id, up}) != nil
	return s.kept[id] || s.uploads[id] != nil || s.r.holds.has(id.Owner) || mayStream && s.r.inbox.inUse(id)
}

// schedule makes the downloads match the records.
func (s *sweep) schedule(ctx context.Context) {
	var missing []blob.ID
	q := &s.r.tasks
	q.change(func() {
		q.rate = s.policy.rate
		for id, ref := range s.refs {
			scheduleLocked(q, s.policy, ref, s.has(id))
		}
		for _, t := range q.all {
			switch {
			case t.direction == up:
			case s.refs[t.id].exists():
				missing = append(missing, t.id)
			case t.required || t.requested:
				notify(s.r.tracker.sweepNeeded) // in case its last bytes are just arriving
				t.required, t.requested = false, false
				q.reviewLocked(t)
			}
		}
	})
	for _, id := range missing {
		s.r.finishIfStored(ctx, id)
	}
}

// reviewUploads cancels the uploads whose content is gone or erased. One that nothing else needs gets a last offer,
// because its record may have moved to another territory.
func (s *sweep) reviewUploads(ctx context.Context) error {
	q := &s.r.tasks
	for id, t := range s.uploads {
		switch stored, err := s.r.Has(ctx, id); {
		case err != nil:
			return err
		case !stored || s.erased[id.Owner]:
			q.change(func() { q.finishUploadLocked(t, errAbandoned) })
		case s.has(id) && !s.kept[id] && !s.refs[id].exists():
			resendable, err := s.resendable()
			if err != nil {
				return err
			}
			orphan := !resendable[id.Owner] && !s.inReview[id]
			q.change(func() {
				if t.paused, t.unreferenced, t.orphan = false, true, orphan; orphan {
					t.retryNow()
				}
				if q.all[t.taskKey] != t { // acknowledged during the sweep
					notify(s.r.tracker.sweepNeeded)
				}
			})
		}
	}
	return nil
}

func (s *sweep) removeUnused(ctx context.Context) error {
	var erased, unused []blob.ID
	grace := orphanGrace
	if s.r.cfg.Shared {
		grace = sharedOrphanGrace
	}
	for id, usedAt := range s.stored {
		switch {
		case s.refs[id].exists():
		case s.erased[id.Owner]:
			erased = append(erased, id)
		case s.inReview[id]: // backups omit it, so a branch keeps its copy too
		case s.r.cfg.Replica || s.r.cfg.age(usedAt) > grace:
			unused = append(unused, id)
		}
	}
	if !s.isOnlyUser(ctx) {
		unused = nil
	}
	if len(unused) > 0 && !s.r.cfg.Replica {
		unused = s.confirmUnused(ctx, unused)
	}
	for _, id := range append(erased, slices.DeleteFunc(unused, s.inUse)...) {
		if err := s.r.cfg.Store.Delete(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// isOnlyUser marks a shared store as in use, and reports whether no other timeline has done so recently. A restored
// copy of the cluster may run next to the original, and neither has the other's records.
func (s *sweep) isOnlyUser(ctx context.Context) bool {
	shared, ok := s.r.cfg.Store.(SharedStore)
	if !ok {
		return true
	}
	otherAt, err := shared.MarkInUse(ctx, s.r.tracker.timeline.Load())
	if err != nil {
		s.r.cfg.Logger.Warn("failed to mark the bucket as in use; keeping unused file content", "error", err)
	}
	return err == nil && s.r.cfg.age(otherAt) > sharedOrphanGrace
}

// confirmUnused returns the blobs that are also unused in the leader's latest state. This master may be far behind,
// and its copy may be one of a majority, or the only one in a shared store.
func (s *sweep) confirmUnused(ctx context.Context, ids []blob.ID) (unused []blob.ID) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	_, err := s.r.cfg.Records.Read(ctx, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader) error {
		for _, id := range ids {
			ref, err := findReference(rd, id)
			reviewed, reviewErr := inReview(rd, id.Owner)
			if err := cmp.Or(err, reviewErr); err != nil {
				return err
			}
			if !ref.exists() && !reviewed {
				unused = append(unused, id)
			}
		}
		return nil
	})
	if err != nil {
		s.r.cfg.Logger.Info("keeping unused file content until the next collection", "error", err)
	}
	return unused
}

// evict removes the least recently used blobs that exceed the cache. It keeps the newest one whatever its size, so
// that every file can be opened. Blobs that the node must keep do not count.
func (s *sweep) evict(ctx context.Context) error {
	pinned, err := s.r.tasks.pins.prune(func(id blob.ID, pinnedAt time.Time) bool {
		return s.r.IsLocal(id) && (s.offline || s.r.cfg.age(pinnedAt) < s.r.cfg.KeepUploads || s.uploads[id] != nil)
	})
	if err != nil {
		return err
	}
	if s.policy.cacheBytes == 0 {
		s.r.tracker.cacheRoom.Store(math.MaxInt64)
		return nil
	}
	resendable, err := s.resendable()
	if err != nil {
		return err
	}
	var cached []blob.ID
	room := s.policy.cacheBytes
	for id := range s.stored {
		mastersMayNeed := resendable[id.Owner] || pinned[id] || s.uploads[id] != nil
		if ref := s.refs[id]; ref.exists() && ref.priority != essential && !mastersMayNeed {
			cached, room = append(cached, id), room-id.Size
		}
	}
	slices.SortFunc(cached, func(a, b blob.ID) int { return s.stored[a].Compare(s.stored[b]) })
	for ; room < 0 && len(cached) > 1; cached = cached[1:] {
		if id := cached[0]; !s.inUse(id) {
			if err := s.r.cfg.Store.Delete(ctx, id); err != nil {
				return err
			}
			room += id.Size
		}
	}
	s.r.tracker.cacheRoom.Store(room)
	return nil
}

func (s *sweep) isUnusedPartial(file fs.FileInfo) bool {
	expired := s.r.cfg.age(file.ModTime()) > UploadLifetime
	prefix, _, _ := strings.Cut(file.Name(), "_")
	owner, err := crm.ParseRecordID(prefix)
	if err != nil {
		return expired
	}
	id, _ := blob.ParseID(strings.TrimSuffix(file.Name(), corruptSuffix)) // zero for a client's upload
	switch erased, known := s.erased[owner]; {
	case erased:
		return true
	case s.r.holds.has(owner) || s.inUse(id):
		return false
	case s.refs[id].exists():
		return s.has(id)
	default:
		return expired || !known && s.r.cfg.Replica && s.isPurged(owner)
	}
}

// isPurged reports whether a record that the sweep did not see is still missing. Its upload may have started since.
func (s *sweep) isPurged(owner crm.RecordID) bool {
	found := false
	_, err := s.r.cfg.Records.Read(context.Background(), local, func(rd *store.Reader) error {
		for e := range rd.Schema().BlobEntities() {
			rec, err := rd.Record(e.ID, owner)
			if found = rec != nil; found || err != nil {
				return err
			}
		}
		return nil
	})
	return err == nil && !found
}
