package blobsync

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// An outbox is the path of a replica's directory with an empty file for each blob that the masters have not
// acknowledged. Its file "timeline" names the timeline in which they acknowledged the others.
type outbox string

func (o outbox) path(name string) string { return filepath.Join(string(o), name) }

func (o outbox) add(ids []blob.ID) error {
	if err := blob.MakeDir(string(o)); err != nil {
		return blob.WriteError(err)
	}
	for _, id := range ids {
		if err := os.WriteFile(o.path(id.String()), nil, 0o600); err != nil {
			return blob.WriteError(err)
		}
	}
	return atomicfile.SyncDir(string(o))
}

func (o outbox) remove(id blob.ID) {
	_ = os.Remove(o.path(id.String())) // an entry that remains only causes another offer
}

func (o outbox) list() ([]blob.ID, error) { return listIDs(string(o)) }

func listIDs(dir string) (ids []blob.ID, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if id, err := blob.ParseID(entry.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, ignoreNotExist(err)
}

func (o outbox) hasTimeline(timeline uint64) (bool, error) {
	text, err := os.ReadFile(o.path("timeline"))
	return string(text) == strconv.FormatUint(timeline, 10), ignoreNotExist(err)
}

func (o outbox) setTimeline(timeline uint64) error {
	return atomicfile.Write(o.path("timeline"), strconv.AppendUint(nil, timeline, 10), 0o600)
}

// A pinDir is a replica's directory with an empty file for each blob that it has supplied to the masters.
// The modification time is that of the acknowledgment. The journal cannot protect these blobs from eviction: it drops
// an edit once a backup has the record, and that backup may lack the content.
type pinDir struct {
	dir string

	mu    sync.Mutex
	times map[blob.ID]time.Time // caches the directory; nil until list is called
}

func (d *pinDir) path(id blob.ID) string { return filepath.Join(d.dir, id.String()) }

func (d *pinDir) add(id blob.ID) error {
	if err := cmp.Or(blob.MakeDir(d.dir), os.WriteFile(d.path(id), nil, 0o600)); err != nil {
		return blob.WriteError(err)
	}
	return cmp.Or(d.renew(id), atomicfile.SyncDir(d.dir))
}

// renew restarts the time of a blob's pin, if it has one.
func (d *pinDir) renew(id blob.ID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	err := os.Chtimes(d.path(id), time.Time{}, now)
	if err == nil && d.times != nil {
		d.times[id] = now
	}
	return ignoreNotExist(err)
}

func (d *pinDir) remove(id blob.ID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.times, id)
	return os.Remove(d.path(id))
}

func (d *pinDir) read() (map[blob.ID]time.Time, error) {
	ids, err := listIDs(d.dir)
	if err != nil {
		return nil, err
	}
	times := map[blob.ID]time.Time{}
	for _, id := range ids {
		info, err := os.Stat(d.path(id))
		if err != nil {
			return nil, err
		}
		times[id] = info.ModTime()
	}
	return times, nil
}

// list is like read, but accesses the disk only once.
func (d *pinDir) list() (_ map[blob.ID]time.Time, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.times == nil {
		d.times, err = d.read()
	}
	return maps.Clone(d.times), err
}

// prune removes the pins for which keep returns false, and returns the others.
func (d *pinDir) prune(keep func(id blob.ID, pinnedAt time.Time) bool) (map[blob.ID]bool, error) {
	times, err := d.read()
	pinned := map[blob.ID]bool{}
	for id, at := range times {
		if keep(id, at) {
			pinned[id] = true
		} else if err := d.remove(id); err != nil {
			return nil, err
		}
	}
	return pinned, err
}
