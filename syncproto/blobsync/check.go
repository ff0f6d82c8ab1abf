package blobsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// backupFetchTimeout limits how long a backup waits for one blob from another master.
const backupFetchTimeout = time.Minute

// A SharedStore is the [Config.Store] of masters that share one.
type SharedStore interface {
	blob.Store
	// SetAside moves a corrupt blob to the named file in this node's staging directory.
	SetAside(ctx context.Context, id blob.ID, name string) error
	// MarkInUse records that a timeline uses the store now. It returns when another one last did, or the zero time.
	MarkInUse(ctx context.Context, timeline uint64) (otherAt time.Time, err error)
}

// quarantine moves a corrupt blob out of the store. It may be the only copy, so it is kept until it is replaced.
func (r *Replicator) quarantine(ctx context.Context, id blob.ID, cause error) error {
	r.cfg.Logger.Error("ALARM: file content is corrupt; it is replaced if a master has another copy", "blob", id, "error", cause)
	if r.cfg.OnCorrupt != nil {
		r.cfg.OnCorrupt()
	}
	defer notify(r.tracker.sweepNeeded)
	staging, name := r.cfg.Dir.Staging(), id.String()+corruptSuffix
	if shared, ok := r.cfg.Store.(SharedStore); ok {
		return shared.SetAside(ctx, id, name)
	}
	if err := blob.MakeDir(string(staging)); err != nil {
		return err
	}
	return ignoreNotExist(os.Rename(r.cfg.Dir.Path(id), staging.Path(name)))
}

// OpenForBackup opens a master's verified copy of a blob. It fetches one from another master if needed, but does not
// wait for a branch. The error is [fs.ErrNotExist] if there is no such copy.
func (r *Replicator) OpenForBackup(ctx context.Context, id blob.ID) (io.ReadCloser, error) {
	err := r.Verify(ctx, id)
	if blob.IsMissingOrCorrupt(err) {
		err = r.fetchFromMasters(ctx, id)
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	return r.cfg.Store.Open(ctx, id)
}

// fetchFromMasters returns [fs.ErrNotExist] if no other master provides a blob.
func (r *Replicator) fetchFromMasters(ctx context.Context, id blob.ID) error {
	cluster, err := r.refreshCluster()
	if err != nil || len(cluster.Peers) == 0 || r.State(id) == Uploading {
		return cmp.Or(err, fs.ErrNotExist)
	}
	ctx, cancel := context.WithTimeout(ctx, backupFetchTimeout)
	defer cancel()
	if err = r.Fetch(ctx, id); crm.CodeOf(err) == crm.CodeFileUnavailable || errors.Is(err, context.DeadlineExceeded) {
		return fs.ErrNotExist
	}
	return err
}

// Damage says for each damaged blob what is wrong with it.
type Damage map[blob.ID]string

// CheckStore calls verify for every blob in a store, and returns the corrupt ones, including those that were found
// earlier and have not been replaced. dir is the node's [Config.Dir].
func CheckStore(ctx context.Context, s blob.Store, dir blob.Dir, verify func(context.Context, blob.ID) error) (Damage, error) {
	entries, err := os.ReadDir(string(dir.Staging()))
	if ignoreNotExist(err) != nil {
		return nil, err
	}
	damage := Damage{}
	for _, entry := range entries {
		name, setAside := strings.CutSuffix(entry.Name(), corruptSuffix)
		if id, err := blob.ParseID(name); setAside && err == nil {
			damage[id] = "the content was found corrupt, and has not been replaced yet"
		}
	}
	for info, err := range s.List(ctx) {
		if err != nil {
			return nil, err
		}
		switch err := cmp.Or(ctx.Err(), verify(ctx, info.ID)); {
		case err == nil:
			delete(damage, info.ID)
		case crm.CodeOf(err) == crm.CodeCorrupt:
			damage[info.ID] = "the content does not match its size or checksum"
		case !errors.Is(err, fs.ErrNotExist): // it may have been collected since the listing
			return nil, err
		}
	}
	return damage, nil
}

// Check is [CheckStore] with [Replicator.Verify]. A master also reports content that was attached at a master and is
// gone. It cannot tell that of a branch's content, which may still be uploading.
func (r *Replicator) Check(ctx context.Context) (Damage, error) {
	damage, err := CheckStore(ctx, r.cfg.Store, r.cfg.Dir, r.Verify)
	if err != nil || r.cfg.Replica {
		return damage, err
	}
	var refs []reference
	_, err = r.cfg.Records.Read(ctx, local, func(rd *store.Reader) error {
		for rec, err := range rd.BlobOwners() {
			if err != nil {
				return err
			}
			if ref := referenceOf(rd.Schema(), rec); ref.exists() && damage[ref.id] == "" {
				refs = append(refs, ref)
			}
		}
		return nil
	})
	for _, ref := range refs {
		if author, err := r.cfg.Access(ref.author); err != nil || !author.Master { // the role of a removed node is unknown
			continue
		}
		if err := r.Fetch(ctx, ref.id); crm.CodeOf(err) == crm.CodeFileUnavailable {
			damage[ref.id] = "the content is missing, and no other master has provided it; more files may be affected"
			break // each one takes the whole timeout
		} else if err != nil {
			return nil, err
		}
	}
	return damage, err
}
