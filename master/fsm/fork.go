package fsm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Fork moves a restored database to a new timeline with a single master. It is the only change of the committed
// state that does not come from the log.
type Fork struct {
	Node          crm.NodeID  // the master that remains
	Voter         raft.Server // its entry in the Raft configuration
	BackupTakenAt time.Time   // zero if the database does not come from a backup
	Replaced      Counters    // of the database that the restored one replaces; zero if it is lost
	LastNumbers   []string    // the last number that the masters issued in a series, if known, as in "invoice=INV-000123"
	Now           time.Time
	Rand          io.Reader
}

// Restored is the result of a Fork.
type Restored struct {
	Timeline          uint64       `json:"timeline,string"`
	Parent            uint64       `json:"parent,string"` // the abandoned timeline
	Rev               crm.Rev      `json:"rev"`           // the last revision that both timelines share
	Removed           []crm.NodeID `json:"removed"`       // the other masters, which must join again
	InvalidatedTokens int          `json:"tokens"`        // number of open join tokens that were invalidated

	SkippedNumbers []NumberRange `json:"skipped_numbers"` // lost documents may have some of them
}

// Apply moves the database to a new timeline. The error has code forbidden unless Node is an active master in it,
// and code invalid if one of LastNumbers is malformed or lower than the number of an existing document.
func (f Fork) Apply(tx *store.Tx) (Restored, error) {
	lineage, err := tx.Lineage()
	if err != nil {
		return Restored{}, err
	}
	rev, err := tx.Rev()
	if err != nil {
		return Restored{}, err
	}
	next, err := f.forkLineage(lineage, rev)
	if err != nil {
		return Restored{}, err
	}
	result := Restored{Timeline: next.Timeline, Parent: lineage.Timeline, Rev: rev}
	for _, step := range []func() error{
		func() error { return f.checkNode(tx) },
		func() error { return tx.SetLineage(next) },
		func() error { return syncserver.SetRevTag(tx, syncproto.RevTag{}) }, // the first revision has none
		func() error { return f.setClusterVersion(tx) },
		func() error { return f.setServers(tx) },
		func() error { return f.setBackup(tx, rev) },
		func() (err error) {
			skip := func() error { return cmp.Or(f.skipNumbers(tx), f.Replaced.raise(tx, f.Node), f.continueSeries(tx)) }
			result.SkippedNumbers, err = skippedBy(tx, f.Now.UTC(), skip)
			return err
		},
		func() error { return f.writeFirstRevision(tx, &result) },
	} {
		if err := step(); err != nil {
			return result, err
		}
	}
	return result, tx.SetRev(rev + 1)
}

// checkNode returns an error unless the database lists the node as an active master. Otherwise no node
// would have permission to administer the restored cluster.
func (f Fork) checkNode(tx *store.Tx) error {
	var masters []crm.NodeID
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return err
		}
		if rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster) && rec.Value(crm.NodeStatus).Str() == "active" {
			masters = append(masters, crm.NodeID(rec.Value(crm.NodeNumber).Int()))
		}
	}
	if slices.Contains(masters, f.Node) {
		return nil
	}
	slices.Sort(masters)
	message := fmt.Sprintf("the node is not a master in this database, because it joined later or was already removed; "+
		"restore in the data directory of one of these masters: %v", masters)
	return &crm.Error{Code: crm.CodeForbidden, Op: "restore", Item: fmt.Sprintf("node %d", f.Node), Message: message}
}

// forkLineage returns the lineage with a new random timeline. It retries with another random value if the new
// timeline could be confused with an earlier one.
func (f Fork) forkLineage(lineage crm.Lineage, rev crm.Rev) (next crm.Lineage, err error) {
	const maxAttempts = 64
	for range maxAttempts {
		var timeline uint64
		if timeline, err = randomTimeline(f.Rand); err != nil {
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
func (f Fork) setClusterVersion(tx *store.Tx) error {
	clusterVersion, err := syncserver.ReadClusterVersion(tx)
	if err != nil {
		return err
	}
	return tx.SetMeta(syncserver.MetaClusterVersion, binary.BigEndian.AppendUint64(nil, uint64(max(clusterVersion, syncproto.MaxVersion))))
}

// setServers makes the node the only Raft voter, as of the database's last applied entry.
func (f Fork) setServers(tx *store.Tx) error {
	at, err := ReadApplied(tx)
	if err != nil {
		return err
	}
	singleVoter := raft.Configuration{Servers: []raft.Server{f.Voter}}
	return tx.SetMeta(metaServers, RaftConfig{at.Index, singleVoter}.encode())
}

// setBackup records that the restored data is covered by a backup.
func (f Fork) setBackup(tx *store.Tx, rev crm.Rev) error {
	if f.BackupTakenAt.IsZero() {
		return nil
	}
	return syncserver.SetBackupCoverage(tx, syncserver.BackupCoverage{Rev: rev, TakenMillis: f.BackupTakenAt.UnixMilli()})
}

// metaSkippedNumbers is the metadata key for how many numbers all restores together have skipped in each
// series; see skipNumbers. The value is 8 bytes, big-endian.
const metaSkippedNumbers = "skipped"

// minSkippedNumbers is the minimum count of numbers that a restore skips in each series.
const minSkippedNumbers = 10_000

// seqsPerNumber is how many of the master's sequence numbers a restore skips for each skipped number.
const seqsPerNumber = 1000

// skipNumbers skips the document, node and territory numbers that the masters may have issued after the
// restored data ends. Those numbers must not be reused, because they appear on documents, in certificates and
// in replicas' data. Their count is unknown, so skipNumbers skips minSkippedNumbers plus one for each second
// since the data ends. A later restore from the same data therefore skips more. That estimate fails if the clock
// is behind or numbers were issued faster, so Apply also continues after f.Replaced.
//
// It also skips this node's sequence numbers, because they identify review items that a branch may be
// about to dismiss. Other masters rejoin with new node IDs, so their sequence numbers are never reused.
func (f Fork) skipNumbers(tx *store.Tx) error {
	dataEnd, err := f.BackupTakenAt, error(nil)
	if dataEnd.IsZero() {
		if dataEnd, err = LastActivity(tx); err != nil {
			return err
		}
	}
	state, _, err := tx.Node(f.Node)
	if err != nil {
		return err
	}
	skipped, err := skippedNumbers(tx)
	if err != nil {
		return err
	}
	n := max(f.numbersSince(dataEnd), f.Replaced.skipped-skipped)
	state.LastSeq += crm.Seq(n) * seqsPerNumber
	return errors.Join(tx.SetNode(state), skipSeries(tx, n))
}

// numbersSince returns how many numbers of one series the masters may have issued since t.
func (f Fork) numbersSince(t time.Time) int64 {
	return minSkippedNumbers + max(0, int64(f.Now.Sub(t)/time.Second))
}

// skipSeries skips n numbers of nodes, of territories and of each kind of document.
func skipSeries(tx *store.Tx, n int64) error {
	skipped, err := skippedNumbers(tx)
	if err != nil {
		return err
	}
	return errors.Join(advanceToStart(tx), tx.SkipNumbers(crm.EntityNode, n), tx.SkipNumbers(crm.EntityTerritory, n),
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
func (f Fork) writeFirstRevision(tx *store.Tx, result *Restored) error {
	var changed []*crm.Record
	for rec, err := range tx.Scan(crm.EntityNode) {
		if err != nil {
			return err
		}
		n := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		if n == f.Node {
			changed = append(changed, f.updateSelf(rec, result.Rev+1)...)
		}
		if n == f.Node || rec.Value(crm.NodeRole).Str() != string(auth.RoleMaster) || rec.Value(crm.NodeStatus).Str() == "removed" {
			continue
		}
		result.Removed = append(result.Removed, n)
		changed = append(changed, f.withField(rec, result.Rev+1, crm.NodeStatus, crm.ChoiceValue("removed")))
	}
	tokens, err := f.invalidatedTokens(tx, result.Rev+1)
	if err != nil {
		return err
	}
	result.InvalidatedTokens = len(tokens)
	slices.Sort(result.Removed)
	for _, rec := range append(changed, tokens...) {
		if err := tx.Put(rec); err != nil {
			return err
		}
	}
	return nil
}

// invalidatedTokens returns the open join tokens, marked as used at rev, because any use of them is no longer on record.
func (f Fork) invalidatedTokens(tx *store.Tx, rev crm.Rev) (tokens []*crm.Record, _ error) {
	for rec, err := range tx.Scan(crm.EntityJoinToken) {
		if err != nil {
			return nil, err
		}
		if rec.Value(crm.JoinTokenStatus).Str() == "open" {
			tokens = append(tokens, f.withField(rec, rev, crm.JoinTokenStatus, crm.ChoiceValue("used")))
		}
	}
	return tokens, nil
}

// updateSelf returns a slice with the restored master's updated node record, or nil if nothing changes.
// The master becomes a voter, and its audit log head is cleared because the log may have been lost with
// the disk.
func (f Fork) updateSelf(rec *crm.Record, rev crm.Rev) (changed []*crm.Record) {
	updated := rec
	if rec.Value(crm.NodeSuffrage).Str() == "nonvoter" {
		updated = f.withField(updated, rev, crm.NodeSuffrage, crm.ChoiceValue("voter"))
	}
	if !rec.Value(crm.NodeAuditHead).IsNull() {
		updated = f.withField(updated, rev, crm.NodeAuditHead, crm.Value{})
	}
	if updated == rec {
		return nil
	}
	return []*crm.Record{updated}
}

// withField returns a copy of the record with one field changed. A cleared field keeps its cell, because
// replicas receive only changed cells and would not notice a missing one.
func (f Fork) withField(rec *crm.Record, rev crm.Rev, field crm.FieldID, v crm.Value) *crm.Record {
	out := rec.Clone()
	out.Stamp = crm.Stamp{Rev: rev, HLC: max(rec.Stamp.HLC+1, crm.NewHLC(f.Now.UnixMilli())), Node: f.Node, Actor: "restore"}
	out.SetCell(crm.Cell{Field: field, Value: v, Stamp: out.Stamp})
	return out
}

// LastActivity returns the time of the latest edit or node report in the database.
func LastActivity(tx *store.Tx) (time.Time, error) {
	last := int64(0)
	for n, err := range tx.Nodes() {
		if err != nil {
			return time.Time{}, err
		}
		last = max(last, n.LastContactMillis, n.LastHLC.Millis())
	}
	return time.UnixMilli(last), nil
}
