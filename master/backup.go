package master

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Backup writes a backup file of this master's committed state from one read transaction; see
// [BackupInfo]. It works on any master. The backup includes everything committed before the call. If no
// leader responds or this master cannot catch up in time, the backup is marked as stale: it holds only this
// master's local state, and its creation time is that of the latest edit or node report in that state. The
// cluster does not rely on the backup until it is passed to AnnounceBackup. While the database is being
// written, it cannot shrink and no snapshot from the leader can be installed.
func (m *Master) Backup(ctx context.Context, w io.Writer, content BackupContent) (BackupInfo, error) {
	var info BackupInfo
	var files []blob.ID
	dst := &ctxWriter{ctx: ctx, w: w}
	createdAt, catchUpErr := m.now(), m.catchUp(ctx)
	err := m.raftNode.FSM().ViewCopy(func(tx *store.Tx) (err error) {
		if catchUpErr != nil {
			m.log.Warn("cannot catch up with a leader; the backup may be missing recent edits", "error", catchUpErr)
			if createdAt, err = fsm.LastActivity(tx); err != nil {
				return err
			}
		}
		if info, err = describeBackup(tx, createdAt); err != nil {
			return err
		}
		info.Stale = catchUpErr != nil
		if content.List != nil {
			if files, err = content.List(tx); err != nil {
				return err
			}
		}
		sum := sha256.New()
		n, err := tx.WriteTo(io.MultiWriter(dst, sum))
		if err = cmp.Or(dst.err, err); err != nil {
			return err
		}
		info.Size, info.SHA256 = n, hex.EncodeToString(sum.Sum(nil))
		return nil
	})
	if err == nil {
		info.FileCount, err = content.write(ctx, dst, files)
	}
	if err == nil {
		_, err = w.Write(info.appendTrailer(nil))
	}
	if err != nil {
		return info, fmt.Errorf("write backup: %w", err)
	}
	m.log.Info("backup written, not yet announced", "rev", info.Rev, "bytes", info.Size)
	return info, nil
}

// catchUp waits up to readTimeout until this master has everything that the leader has committed.
func (m *Master) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return m.reader.awaitConsistency(ctx, crm.Consistency{Level: crm.Leader})
}

// A ctxWriter fails once ctx ends, and keeps the error of its last write.
type ctxWriter struct {
	ctx context.Context
	w   io.Writer
	err error
}

func (c *ctxWriter) Write(b []byte) (n int, err error) {
	if err = c.ctx.Err(); err == nil {
		n, err = c.w.Write(b)
	}
	c.err = err
	return n, err
}

// describeBackup returns the BackupInfo of the state that tx sees, without size and checksum.
func describeBackup(tx *store.Tx, createdAt time.Time) (b BackupInfo, err error) {
	b.Format, b.CreatedAt = backupFormat, createdAt.UTC()
	if b.Rev, err = tx.Rev(); err != nil {
		return b, err
	}
	if b.Rev == 0 {
		return b, &crm.Error{Code: crm.CodeUnavailable, Op: "back up", Message: "this master has no data yet; use another master"}
	}
	if b.Timeline, err = tx.Timeline(); err != nil {
		return b, err
	}
	if b.ClusterVersion, err = syncserver.ReadClusterVersion(tx); err != nil {
		return b, err
	}
	cluster, err := fsm.ReadClusterID(tx)
	if err != nil {
		return b, err
	}
	at, err := fsm.ReadApplied(tx)
	if err != nil {
		return b, err
	}
	state, err := fsm.HashState(tx, b.Rev)
	b.Cluster, b.RaftIndex, b.RaftTerm, b.StateHash = cluster, at.Index, at.Term, hex.EncodeToString(state[:])
	return b, err
}

// announceTimeout is long enough for an election.
const announceTimeout = 10 * time.Second

// AnnounceBackup records in the Raft log that a backup file has been written and verified. From their next
// session on, replicas may discard the edits that it covers. The error has code wrong_cluster or invalid
// if the backup does not match the masters' data, and unavailable until every master supports backups.
// Other errors are those of a Raft proposal. Without a quorum, it fails after 10 seconds.
func (m *Master) AnnounceBackup(ctx context.Context, b BackupInfo) error {
	e, err := b.entry()
	if err != nil {
		return err
	}
	if err := m.validateBackup(b); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	return m.raftNode.Retry(ctx, func() error {
		id, addr, self := m.raftNode.Leader()
		switch {
		case self:
			_, _, err := m.raftNode.Propose(ctx, e)
			return err
		case id == "":
			return syncserver.NoLeaderError("announce backup")
		}
		return m.raftNode.Forward(ctx, addr, e)
	})
}

// validateBackup checks that a backup belongs to this master's cluster and history.
func (m *Master) validateBackup(b BackupInfo) error {
	return m.raftNode.DB().View(func(tx *store.Tx) error {
		timeline, err := tx.Timeline()
		if err != nil {
			return err
		}
		head, err := tx.Rev()
		switch {
		case err != nil:
			return err
		case b.Cluster != m.id.Cluster:
			return b.wrongClusterError("announce backup", m.id.Cluster)
		case b.Timeline != timeline || b.Rev > head:
			const message = "the backup does not match this master's data: " +
				"it was taken before a restore or from masters with a different history"
			item := fmt.Sprintf("rev %d", b.Rev)
			return &crm.Error{Code: crm.CodeInvalid, Op: "announce backup", Item: item, Message: message}
		}
		return nil
	})
}
