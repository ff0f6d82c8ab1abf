package master

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Restoration describes a disaster recovery. It creates the files of a single master from a backup or
// from a stopped master's database.
type Restoration struct {
	From          string // path of a backup, or of a stopped master's master.db
	Size          int64  // size in bytes of the database at the start of From
	Dir           string // where master.db and raft/ are created; must be empty
	Node          crm.NodeID
	RaftAddress   string    // host:port at which other masters reach the node
	BackupTakenAt time.Time // when the backup was taken; zero if From is not a backup
	Now           time.Time
	Rand          io.Reader
}

// Restored is the result of a Restoration.
type Restored struct {
	Timeline          uint64       `json:"timeline,string"`
	Parent            uint64       `json:"parent,string"` // the abandoned timeline
	Rev               crm.Rev      `json:"rev"`           // the last revision that both timelines share
	Removed           []crm.NodeID `json:"removed"`       // the other masters, which must join again
	InvalidatedTokens int          `json:"tokens"`        // number of open join tokens that were invalidated
}

// Run creates the files. They start a new timeline with the node as its only master. The first revision
// removes the other masters, whose files belong to the abandoned timeline. It also invalidates every open
// join token, because any use of a token after the backup is no longer on record. If Run fails, discard
// the directory.
func (o Restoration) Run(ctx context.Context) (Restored, error) {
	path := filepath.Join(o.Dir, "master.db")
	if err := o.copyDatabase(ctx, path); err != nil {
		return Restored{}, fmt.Errorf("restore: copy the database: %w", err)
	}
	db, err := store.Open(path, store.Options{})
	if err != nil {
		return Restored{}, err
	}
	var result Restored
	var at position
	err = db.Update(func(tx *store.Tx) (err error) {
		if result, err = o.startTimeline(tx); err != nil {
			return err
		}
		at, err = readApplied(tx)
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return result, fmt.Errorf("restore: start a new timeline: %w", err)
	}
	if err := o.initLog(at); err != nil {
		return result, fmt.Errorf("restore: create the raft log: %w", err)
	}
	return result, nil
}

func (o Restoration) copyDatabase(ctx context.Context, path string) error {
	in, err := os.Open(o.From)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(&ctxWriter{ctx: ctx, w: out}, in, o.Size)
	return errors.Join(err, out.Sync(), out.Close())
}

// startTimeline moves the database to a new timeline.
func (o Restoration) startTimeline(tx *store.Tx) (Restored, error) {
	lineage, err := tx.Lineage()
	if err != nil {
		return Restored{}, err
	}
	rev, err := tx.Rev()
	if err != nil {
		return Restored{}, err
	}
	next, err := o.forkLineage(lineage, rev)
	if err != nil {
		return Restored{}, err
	}
	result := Restored{Timeline: next.Timeline, Parent: lineage.Timeline, Rev: rev}
	for _, step := range []func() error{
		func() error { return o.checkNode(tx) },
		func() error { return tx.SetLineage(next) },
		func() error { return o.setClusterVersion(tx) },
		func() error { return o.setServers(tx) },
		func() error { return o.setBackup(tx, rev) },
		func() error { return o.skipNumbers(tx) },
		func() error { return o.writeFirstRevision(tx, &result) },
	} {
		if err := step(); err != nil {
			return result, err
		}
	}
	return result, tx.SetRev(rev + 1)
}

// checkNode returns an error unless the database lists the node as an active master. Otherwise no node
// would have permission to administer the restored cluster.
func (o Restoration) checkNode(tx *store.Tx) error {
	var masters []crm.NodeID
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return err
		}
		if rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster) && rec.Value(crm.NodeStatus).Str() == "active" {
			masters = append(masters, crm.NodeID(rec.Value(crm.NodeNumber).Int()))
		}
	}
	if slices.Contains(masters, o.Node) {
		return nil
	}
	slices.Sort(masters)
	message := fmt.Sprintf("the node is not a master in this database, because it joined later or was already removed; "+
		"restore in the data directory of one of these masters: %v", masters)
	return &crm.Error{Code: crm.CodeForbidden, Op: "restore", Item: fmt.Sprintf("node %d", o.Node), Message: message}
}

// forkLineage returns the lineage with a new random timeline. It retries with another random value if the new
// timeline could be confused with an earlier one.
func (o Restoration) forkLineage(lineage crm.Lineage, rev crm.Rev) (next crm.Lineage, err error) {
	const maxAttempts = 64
	for range maxAttempts {
		var timeline uint64
		if timeline, err = randomTimeline(o.Rand); err != nil {
			return next, err
		}
		if next, err = lineage.Restored(rev, timeline); err == nil {
			return next, nil
		}
	}
	return next, err
}

// randomTimeline returns a random, nonzero timeline.
func randomTimeline(from io.Reader) (uint64, error) {
	var b [8]byte
	_, err := io.ReadFull(from, b[:])
	return binary.BigEndian.Uint64(b[:])>>1 | 1, err
}

// setClusterVersion activates the highest version that this binary supports. There is no other master to
// wait for, and replicas may have written edits in any version that the old masters supported.
func (o Restoration) setClusterVersion(tx *store.Tx) error {
	clusterVersion, err := syncserver.ReadClusterVersion(tx)
	if err != nil {
		return err
	}
	return tx.SetMeta(syncserver.MetaClusterVersion, binary.BigEndian.AppendUint64(nil, uint64(max(clusterVersion, syncproto.MaxVersion))))
}

// setServers makes the node the only Raft voter, as of the database's last applied entry.
func (o Restoration) setServers(tx *store.Tx) error {
	at, err := readApplied(tx)
	if err != nil {
		return err
	}
	singleVoter := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: serverID(o.Node), Address: raft.ServerAddress(o.RaftAddress)}}}
	return tx.SetMeta(metaServers, servers{at.index, singleVoter}.encode())
}

// setBackup records that the restored data is covered by a backup.
func (o Restoration) setBackup(tx *store.Tx, rev crm.Rev) error {
	if o.BackupTakenAt.IsZero() {
		return nil
	}
	return syncserver.SetBackupCoverage(tx, syncserver.BackupCoverage{Rev: rev, TakenMillis: o.BackupTakenAt.UnixMilli()})
}

// metaSkippedNumbers is the metadata key for how many numbers all restores together have skipped in each
// series; see skipNumbers. The value is 8 bytes, big-endian.
const metaSkippedNumbers = "skipped"

// minSkippedNumbers is the minimum count of numbers that a restore skips in each series.
const minSkippedNumbers = 10_000

// skipNumbers skips the document, node and territory numbers that the masters may have issued after the
// restored data ends. Those numbers must not be reused, because they appear on documents, in certificates and
// in replicas' data. Their count is unknown, so skipNumbers skips minSkippedNumbers plus one for each second
// since the data ends. A later restore from the same data therefore skips more, which also covers the numbers
// issued between the two restores.
//
// It also skips this node's sequence numbers, because they identify review items that a branch may be
// about to dismiss. Other masters rejoin with new node IDs, so their sequence numbers are never reused.
func (o Restoration) skipNumbers(tx *store.Tx) error {
	dataEnd, err := o.BackupTakenAt, error(nil)
	if dataEnd.IsZero() {
		if dataEnd, err = lastActivity(tx); err != nil {
			return err
		}
	}
	n := minSkippedNumbers + max(0, int64(o.Now.Sub(dataEnd)/time.Second))
	state, _, err := tx.Node(o.Node)
	if err != nil {
		return err
	}
	skipped, err := skippedNumbers(tx)
	if err != nil {
		return err
	}
	state.LastSeq += crm.Seq(n) * 1000
	return errors.Join(advanceToStart(tx), tx.SetNode(state), tx.SkipNumbers(crm.EntityNode, n), tx.SkipNumbers(crm.EntityTerritory, n),
		tx.SetMeta(metaSkippedNumbers, binary.BigEndian.AppendUint64(nil, uint64(skipped+n))))
}

// skippedNumbers returns how many numbers all restores together have skipped, or 0 if the cluster was
// never restored.
func skippedNumbers(tx *store.Tx) (int64, error) {
	b, err := tx.Meta(metaSkippedNumbers)
	if err != nil || len(b) != 8 {
		return 0, err
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// writeFirstRevision writes the first revision of the new timeline, which removes the other masters and
// invalidates open join tokens.
func (o Restoration) writeFirstRevision(tx *store.Tx, result *Restored) error {
	var changed []*crm.Record
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return err
		}
		n := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		if n == o.Node {
			changed = append(changed, o.updateSelf(rec, result.Rev+1)...)
		}
		if n == o.Node || rec.Value(crm.NodeRole).Str() != string(auth.RoleMaster) || rec.Value(crm.NodeStatus).Str() == "removed" {
			continue
		}
		result.Removed = append(result.Removed, n)
		changed = append(changed, o.withField(rec, result.Rev+1, crm.NodeStatus, crm.ChoiceValue("removed")))
	}
	for rec, err := range tx.Scan(crm.EntityJoinToken) {
		if err != nil {
			return err
		}
		if rec.Value(crm.JoinTokenStatus).Str() == "open" {
			result.InvalidatedTokens++
			changed = append(changed, o.withField(rec, result.Rev+1, crm.JoinTokenStatus, crm.ChoiceValue("used")))
		}
	}
	slices.Sort(result.Removed)
	for _, rec := range changed {
		if err := tx.Put(rec); err != nil {
			return err
		}
	}
	return nil
}

// updateSelf returns a slice with the restored master's updated node record, or nil if nothing changes.
// The master becomes a voter, and its audit log head is cleared because the log may have been lost with
// the disk.
func (o Restoration) updateSelf(rec *crm.Record, rev crm.Rev) (changed []*crm.Record) {
	updated := rec
	if rec.Value(crm.NodeSuffrage).Str() == "nonvoter" {
		updated = o.withField(updated, rev, crm.NodeSuffrage, crm.ChoiceValue("voter"))
	}
	if !rec.Value(crm.NodeAuditHead).IsNull() {
		updated = o.withField(updated, rev, crm.NodeAuditHead, crm.Value{})
	}
	if updated == rec {
		return nil
	}
	return []*crm.Record{updated}
}

// withField returns a copy of the record with one field changed. A cleared field keeps its cell, because
// replicas receive only changed cells and would not notice a missing one.
func (o Restoration) withField(rec *crm.Record, rev crm.Rev, f crm.FieldID, v crm.Value) *crm.Record {
	out := rec.Clone()
	out.Stamp = crm.Stamp{Rev: rev, HLC: max(rec.Stamp.HLC+1, crm.NewHLC(o.Now.UnixMilli())), Node: o.Node, Actor: "restore"}
	out.SetCell(crm.Cell{Field: f, Value: v, Stamp: out.Stamp})
	return out
}

// initLog creates an empty Raft log that continues from the database's term.
func (o Restoration) initLog(at position) error {
	dir := filepath.Join(o.Dir, "raft")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	log, err := raftNodeConfig{}.withDefaults().openLog(dir)
	if err != nil {
		return err
	}
	return errors.Join(log.SetUint64([]byte("CurrentTerm"), at.term), log.Close())
}
