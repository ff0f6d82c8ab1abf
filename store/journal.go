package store

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Journal is an open journal file, which holds a replica's identity, mutation queue and overlay. It is
// safe for concurrent use.
type Journal struct {
	*file
	memos journalMemos
}

// journalMemos holds the values that every read needs.
type journalMemos struct {
	identity memo[Identity]
	depth    memo[Depth]
	entities memo[[]crm.EntityID] // those with records in the overlay
	summary  overlaySummary
}

// OpenJournal opens the journal file at path and creates it if there is none.
// Errors are those of [Open].
func OpenJournal(path string, o Options) (*Journal, error) {
	f, err := openFile(path, journalFile, o)
	if err != nil {
		return nil, err
	}
	return &Journal{file: f}, nil
}

// View runs fn in a read transaction.
func (j *Journal) View(fn func(*JournalTx) error) error {
	tx, err := j.Begin(false)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return tx.kv.RecoverCorruption(func() error { return fn(tx) })
}

// Update runs fn in a writable transaction and commits it if fn returns nil.
// When Update returns nil the writes are durable.
func (j *Journal) Update(fn func(*JournalTx) error) error {
	tx, err := j.Begin(true)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return tx.kv.RecoverCorruption(func() error {
		if err := fn(tx); err != nil {
			return err
		}
		return tx.Commit()
	})
}

// UpdateAlone is like Update, but no checkpoint runs meanwhile. Use it if fn waits for goroutines that may be
// beginning a transaction on the journal: a checkpoint that grows the file blocks those until fn has returned.
func (j *Journal) UpdateAlone(fn func(*JournalTx) error) error {
	for {
		running := false
		err := j.Update(func(tx *JournalTx) error {
			if running = tx.kv.CheckpointRunning(); running {
				return nil
			}
			return fn(tx)
		})
		if !running {
			return err
		}
		_ = j.kv.AwaitCheckpoint() // even if it fails, none is running afterward
	}
}

// Throttle keeps a bulk writer from getting so far ahead of the checkpoints that all commits must wait. Call it
// between transactions, with none open.
func (j *Journal) Throttle() { j.kv.Throttle() }

// Begin starts a transaction, which the caller must end with Commit or Rollback. A writable transaction
// waits for the previous one to end.
func (j *Journal) Begin(writable bool) (*JournalTx, error) {
	t, err := j.begin(writable)
	if err != nil {
		return nil, err
	}
	tx := &JournalTx{transaction: t, memos: &j.memos}
	tx.rows = rowTable{t: &tx.transaction}
	return tx, nil
}

// A JournalTx is a transaction on the journal file. It belongs to one goroutine. The values that its methods
// return stay valid after it ends.
type JournalTx struct {
	transaction
	memos          *journalMemos
	layout         uint64 // rowLayout fingerprint of the schema that the overlay's rows were built for; 0 if not read yet
	overlayChanged bool   // this transaction changed the overlay
	rows           rowTable
}

// Commit makes the transaction durable and always ends it. On error, none of the writes are in the file.
// The exception is code unsynced: the writes are then visible but may not be durable.
func (tx *JournalTx) Commit() error {
	if err := tx.rows.flush(); err != nil {
		_ = tx.Rollback()
		return err
	}
	return tx.commit()
}

// BlocksAWriter reports whether another writable transaction is waiting for this one to end.
func (tx *JournalTx) BlocksAWriter() bool { return tx.kv.BlocksAWriter() }

// An Identity identifies the node that owns this journal and its position in its mutation history. It is
// zero until the node joins a cluster.
type Identity struct {
	Cluster     string // name of the cluster
	Site        string // name of the site
	Node        crm.NodeID
	Incarnation crm.Incarnation
	NextSeq     crm.Seq       // sequence number of the next mutation
	Chain       crm.ChainHash // chain hash after the last mutation
	HLC         crm.HLC       // timestamp of the last mutation
	Timeline    uint64        // the cluster timeline that the base follows
}

// identityFixedSize is the size of the fixed part of an encoded Identity: node:4 incarnation:4 next_seq:8
// chain:16 hlc:8 timeline:8 cluster_size:2. The cluster and site names follow.
const identityFixedSize = 4 + 4 + 8 + 16 + 8 + 8 + 2

func (id Identity) encode() []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(id.Node))
	b = binary.BigEndian.AppendUint32(b, uint32(id.Incarnation))
	b = binary.BigEndian.AppendUint64(b, uint64(id.NextSeq))
	b = append(b, id.Chain[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(id.HLC))
	b = binary.BigEndian.AppendUint64(b, id.Timeline)
	b = binary.BigEndian.AppendUint16(b, uint16(len(id.Cluster)))
	return append(append(b, id.Cluster...), id.Site...)
}

func decodeIdentity(b []byte) (Identity, error) {
	if len(b) < identityFixedSize {
		return Identity{}, errWrongLength
	}
	n := int(binary.BigEndian.Uint16(b[identityFixedSize-2:]))
	if n > len(b)-identityFixedSize {
		return Identity{}, errWrongLength
	}
	uint64At := func(at int) uint64 { return binary.BigEndian.Uint64(b[at:]) }
	return Identity{
		Node: crm.NodeID(binary.BigEndian.Uint32(b)), Incarnation: crm.Incarnation(binary.BigEndian.Uint32(b[4:])),
		NextSeq: crm.Seq(uint64At(8)), Chain: crm.ChainHash(b[16:32]), HLC: crm.HLC(uint64At(32)), Timeline: uint64At(40),
		Cluster: string(b[identityFixedSize : identityFixedSize+n]), Site: string(b[identityFixedSize+n:]),
	}, nil
}

const maxClusterNameBytes = 1<<16 - 1

// Identity returns the node's identity, the zero Identity before SetIdentity.
func (tx *JournalTx) Identity() (Identity, error) {
	return tx.memos.identity.get(&tx.transaction, tx.readIdentity)
}

func (tx *JournalTx) readIdentity() (Identity, error) {
	v, err := tx.getChecksummed(bucketJournalState, []byte("identity"))
	if err != nil || v == nil {
		return Identity{}, err
	}
	id, err := decodeIdentity(v)
	if err != nil {
		return id, tx.f.kv.CorruptError("identity", err)
	}
	return id, nil
}

// SetIdentity replaces the node's identity.
func (tx *JournalTx) SetIdentity(id Identity) error {
	if len(id.Cluster) > maxClusterNameBytes {
		return fmt.Errorf("set identity: cluster name is too long (%d bytes)", len(id.Cluster))
	}
	return tx.putChecksummed(bucketJournalState, []byte("identity"), id.encode())
}

// NextInSeries allocates the next number of a document series, starting at 1. The number is released if
// the transaction does not commit, so a series has no gaps.
func (tx *JournalTx) NextInSeries(series string) (int64, error) {
	n, err := tx.number(bucketSeries, series)
	if err != nil {
		return 0, err
	}
	return int64(n) + 1, tx.setNumber(bucketSeries, series, n+1)
}

// SetSeries marks all numbers of the series up to n as used. It never lowers the counter.
func (tx *JournalTx) SetSeries(series string, n int64) error {
	used, err := tx.number(bucketSeries, series)
	if err != nil || int64(used) >= n {
		return err
	}
	return tx.setNumber(bucketSeries, series, uint64(n))
}
