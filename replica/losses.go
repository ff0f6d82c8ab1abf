package replica

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/store"
)

// After a restore, edits made at the masters since the backup exist only in the bases of branches, which
// are about to switch to the restored timeline. Each branch saves the business data for recovery (see
// CopiesFile) and lists all lost edits, because users must enter the others again. The list omits the values,
// which could not be purged from it if the territory were revoked.
//
// The transaction that discards the edits stores the list in the base. Only then is the list written to
// its file and reported. After a crash in between, the same file is written again from the base.

// metaLost is the base key of the unreported losses: a JSON array with one lossReport per abandoned
// timeline.
const metaLost = "replica/lost"

// maxListedLosses is the maximum number of losses that are listed individually.
const maxListedLosses = 10_000

// A Loss is an edit that no node will resend to the restored masters.
type Loss struct {
	Kind   string     `json:"kind"` // edit, creation or deletion
	Entity string     `json:"entity"`
	Record string     `json:"record"`           // record ID in text form
	Fields []string   `json:"fields,omitempty"` // fields that were set
	Actor  string     `json:"actor"`            // author of the most recently set field
	Node   crm.NodeID `json:"node"`
	At     time.Time  `json:"at"`
}

// A lossReport lists the edits in the base that were decided only in an abandoned timeline.
type lossReport struct {
	Timeline uint64  // the abandoned timeline
	Fork     crm.Rev // the last revision that both timelines share
	Losses   []Loss  // at most maxListedLosses
	Count    int     // total, including unlisted losses

	postForkRecords []*crm.Record
	mismatched      []store.RecordKey // local records that differed from the history that both timelines share
}

// verifyPreFork compares a received record with the hash of the local one. The timelines are identical up
// to the fork, so a record last decided before it must be the same in both. A record that was missing
// locally cannot be distinguished from one deleted after the fork.
func (l *lossReport) verifyPreFork(k store.RecordKey, localHash recordHash, current *crm.Record) {
	if localHash != (recordHash{}) && current.Stamp.Rev <= l.Fork && localHash != hashRecord(current) {
		l.mismatched = append(l.mismatched, k)
	}
}

// collectPostForkRecords remembers the records that changed after the fork, before they are replaced.
func (c *change) collectPostForkRecords(p position) error {
	if !p.isSwitching() {
		return nil
	}
	c.losses = &lossReport{Timeline: p.readPoint.timeline, Fork: p.rev}
	for t := range c.tx.Territories() {
		for e, err := range c.tx.Feed(t, p.rev) {
			if err != nil {
				return err
			}
			rec, err := c.tx.Record(e.Entity, e.ID)
			if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
				return err
			}
			if err == nil && rec != nil && !e.MovedOut {
				c.losses.postForkRecords = append(c.losses.postForkRecords, rec)
			}
		}
	}
	return nil
}

// saveLosses goes through the records that collectPostForkRecords remembered. It finds the edits that are
// missing from the new timeline and that no node will resend, and stores them in the base until they are
// reported. This node resends one of its own edits only if the journal still has it.
func (c *change) saveLosses(position) error {
	if c.losses == nil {
		return nil
	}
	replicas, err := resendingNodes(c.tx)
	if err != nil {
		return err
	}
	err = c.files.journal.View(func(j *store.JournalTx) error {
		willBeResent := func(s crm.Stamp) bool {
			if s.Node != c.cfg.ID.Node {
				return replicas[s.Node]
			}
			e, where, err := j.Entry(s.Seq)
			return err == nil && where != store.Nowhere && !e.Redacted
		}
		for _, old := range c.losses.postForkRecords {
			current, err := c.tx.Record(old.Entity, old.ID)
			if err != nil {
				return err
			}
			c.losses.recordLoss(c.tx.Schema(), old, current, willBeResent)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(c.losses.Losses, func(a, b Loss) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Record, b.Record))
	})
	unreported, err := unreportedLosses(c.tx)
	if err != nil {
		return err
	}
	return setUnreportedLosses(c.tx, append(unreported, c.losses))
}

func unreportedLosses(tx *store.Tx) (unreported []*lossReport, err error) {
	encoded, err := tx.Meta(metaLost)
	if err != nil || encoded == nil {
		return nil, err
	}
	return unreported, json.Unmarshal(encoded, &unreported)
}

func setUnreportedLosses(tx *store.Tx, unreported []*lossReport) error {
	if len(unreported) == 0 {
		return tx.SetMeta(metaLost, nil)
	}
	encoded, err := json.Marshal(unreported)
	if err != nil {
		return err
	}
	return tx.SetMeta(metaLost, encoded)
}

// resendingNodes returns the nodes that will resend their edits: the replicas that are still cluster
// members.
func resendingNodes(tx *store.Tx) (map[crm.NodeID]bool, error) {
	out := map[crm.NodeID]bool{}
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return nil, err
		}
		if rec.Value(crm.NodeRole).Str() == "replica" && rec.Value(crm.NodeStatus).Str() != "removed" {
			out[crm.NodeID(rec.Value(crm.NodeNumber).Int())] = true
		}
	}
	return out, nil
}

// announcedFields are the fields that a node writes to its own record. It writes them again after a restore,
// so they are not losses.
var announcedFields = []crm.FieldID{crm.NodeAuditHead, crm.NodeLease, crm.NodeProtocol, crm.NodeSyncAddr,
	crm.NodeURL, crm.NodeRequestedURL, crm.NodeRaftAddr, crm.NodeCity}

// recordLoss compares a record in the abandoned timeline (old) with the same record in the new one
// (current, nil if absent). It adds a loss for changes that were decided after the fork, are missing from
// current, and will not be resent.
func (l *lossReport) recordLoss(schema *crm.Schema, old, current *crm.Record, willBeResent func(crm.Stamp) bool) {
	isLost := func(s crm.Stamp) bool { return s.Rev > l.Fork && !willBeResent(s) }
	e := schema.EntityByID(old.Entity)
	if e == nil || old.Entity == crm.EntityReview || old.Entity == crm.EntityPurge {
		return
	}
	loss := Loss{
		Kind:   "edit",
		Entity: e.Name,
		Record: old.ID.String(),
		Actor:  old.Stamp.Actor,
		Node:   old.Stamp.Node,
		At:     old.Stamp.HLC.Time().UTC(),
	}
	if old.Deleted {
		if isLost(old.Stamp) && current != nil && !current.Deleted {
			loss.Kind = "deletion"
			l.add(loss)
		}
		return
	}
	if current == nil {
		loss.Kind = "creation"
	}
	var last crm.HLC
	for _, c := range old.Cells {
		f := e.FieldByID(c.Field)
		reannounced := e.ID == crm.EntityNode && slices.Contains(announcedFields, c.Field)
		if f == nil || reannounced || c.Stamp.Derived() || !isLost(c.Stamp) || current != nil && current.Value(c.Field).Equal(c.Value) {
			continue
		}
		loss.Fields = append(loss.Fields, f.Name)
		if c.Stamp.HLC >= last {
			last = c.Stamp.HLC
			loss.Actor, loss.Node, loss.At = c.Stamp.Actor, c.Stamp.Node, last.Time().UTC()
		}
	}
	if len(loss.Fields) > 0 {
		l.add(loss)
	}
}

func (l *lossReport) add(loss Loss) {
	if l.Count++; len(l.Losses) < maxListedLosses {
		l.Losses = append(l.Losses, loss)
	}
}

// reportLosses writes the unreported losses to a file for the person who will enter them again, to the log
// and to a metric. After a failure it is retried before the next session.
func (a *applier) reportLosses() {
	var unreported []*lossReport
	err := a.files.base.View(func(tx *store.Tx) (err error) {
		unreported, err = unreportedLosses(tx)
		return err
	})
	for err == nil && len(unreported) > 0 {
		l := unreported[0]
		unreported = unreported[1:]
		path := ""
		if path, err = l.write(a.cfg.Dir); err == nil {
			err = a.files.base.Update(func(tx *store.Tx) error { return setUnreportedLosses(tx, unreported) })
		}
		if err == nil {
			a.logLosses(l, path)
		}
	}
	if err != nil {
		a.cfg.Logger.Error("failed to write the list of edits lost in the restore; will retry", "error", err)
	}
}

func (a *applier) logLosses(l *lossReport, path string) {
	a.cfg.Metrics.lostEdits.Add(float64(l.Count))
	log := a.cfg.Logger.Info
	if l.Count > 0 {
		log = a.cfg.Logger.Error
	}
	log("switched to the restored masters' timeline", "old_timeline", l.Timeline, "fork", l.Fork, "lost_edits", l.Count, "list", path)
}

// LostPath returns the path of the file, in a replica's directory, that lists the edits lost with the
// given timeline. The file has one JSON-encoded Loss per line.
func LostPath(dir string, timeline uint64) string {
	return filepath.Join(dir, "lost-"+strconv.FormatUint(timeline, 36)+".jsonl")
}

// write atomically writes the list to its file and returns the path, or "" if nothing was lost.
func (l *lossReport) write(dir string) (path string, err error) {
	if len(l.Losses) == 0 {
		return "", nil
	}
	path = LostPath(dir, l.Timeline)
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return path, err
	}
	enc := json.NewEncoder(f)
	for _, loss := range l.Losses {
		err = errors.Join(err, enc.Encode(loss))
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return path, err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return path, err
	}
	return path, atomicfile.SyncDir(dir)
}
