package mirror

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// takeoverDelay is how long a schema must have had no writer before another timeline of its cluster takes it over. Two
// timelines that are both running therefore do not take turns.
const takeoverDelay = 15 * time.Second

// A checkpoint says what the tables hold. It is committed with their rows.
type checkpoint struct {
	Owner     uint64              `json:"owner"`     // the cluster's first timeline; see primaryKey
	Timelines []uint64            `json:"timelines"` // of the last writer, oldest first
	Rev       crm.Rev             `json:"rev"`       // no row is newer
	Edits     int64               `json:"edits"`     // see crm.MirrorEdits
	Cursor    store.EventPosition `json:"cursor"`    // the events up to here are applied
	Layout    string              `json:"layout"`    // digest of the tables' versions; "" during a migration
	Catalog   string              `json:"catalog"`   // digest of PostgreSQL's definitions after that migration
	Copying   map[string]string   `json:"copying"`   // by unfinished table, the last ID that was copied, or ""
	Rows      int                 `json:"rows"`      // copied so far
	Warnings  []string            `json:"warnings"`
	Failed    map[string]failure  `json:"failed"` // by table
}

func timelinesOf(l crm.Lineage) (out []uint64) {
	for _, f := range l.Forks {
		out = append(out, f.Timeline)
	}
	return append(out, l.Timeline)
}

// checkOwner refuses a cluster that shares no history with the last writer.
func (cp *checkpoint) checkOwner(timelines []uint64) error {
	if slices.ContainsFunc(timelines, func(t uint64) bool { return slices.Contains(cp.Timelines, t) }) {
		return nil
	}
	return app.Invalid("schema", "this schema belongs to another cluster; choose another schema")
}

// A position identifies the state from which a master writes.
type position struct {
	timelines   []uint64
	end         store.EventPosition
	edits       int64
	unconfirmed bool // see settings
}

// advance admits a writer, unless it could replace rows with older ones. idle is the time since the last write.
func (cp *checkpoint) advance(p position, idle time.Duration) error {
	switch err := cp.checkOwner(p.timelines); {
	case err != nil:
		return err
	case p.unconfirmed && (cp.Rev == 0 || !slices.Equal(cp.Timelines, p.timelines)):
		return app.Invalid("schema", "the cluster was restored, and its roles too; check what the mirror may read, "+
			"and then resume the job queue or save the mirror again, unless this is a test copy")
	case cp.Rev == 0:
		cp.Cursor = p.end
	case slices.Equal(cp.Timelines, p.timelines):
		if p.end.Rev < cp.Rev || p.edits < cp.Edits {
			return app.Invalid("schema", "another master has written newer data; wait until this master has caught up")
		}
	case idle < takeoverDelay:
		return app.Invalid("schema", "a copy of this cluster has just used the schema; stop that copy, or choose another schema")
	default: // the timeline is part of each table's version, so all are copied again
		cp.Cursor = p.end
	}
	cp.Timelines, cp.Rev, cp.Edits = p.timelines, p.end.Rev, p.edits
	return nil
}

// startCopy schedules a copy of the whole table.
func (cp *checkpoint) startCopy(table string) {
	if len(cp.Copying) == 0 {
		cp.Copying, cp.Rows = map[string]string{}, 0
	}
	cp.Copying[table] = ""
}
