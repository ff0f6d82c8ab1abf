package blobsync

import (
	"os"
	"path/filepath"
	"strconv"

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

func (o outbox) list() (ids []blob.ID, err error) {
	entries, err := os.ReadDir(string(o))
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
