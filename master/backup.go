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
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Backup writes a backup file of what is committed here, from one read
// transaction: see [BackupInfo]. Any master can. It holds everything that was
// decided before the call; if no leader answers, what this master has, and it is
// said to be as old as that. Nothing knows of the file until Announce is told that
// it is safe. Until Backup returns, this master's file can not shrink and no
// snapshot of the leader can be installed.
func (m *Master) Backup(ctx context.Context, w io.Writer) (BackupInfo, error) {
	var info BackupInfo
	taken, behind := m.now(), m.catchUp(ctx)
	err := m.ledger.db().View(func(tx *store.Tx) (err error) {
		if behind != nil {
			m.log.Warn("no leader answers: the backup may lack what was decided lately", "error", behind)
			if taken, err = lastHeard(tx); err != nil {
				return err
			}
		}
		if info, err = describeBackup(tx, taken); err != nil {
			return err
		}
		sum := sha256.New()
		to := &patient{ctx: ctx, w: w}
		n, err := tx.WriteTo(io.MultiWriter(to, sum))
		if err = cmp.Or(to.err, err); err != nil {
			return err
		}
		info.Size, info.SHA256 = n, hex.EncodeToString(sum.Sum(nil))
		_, err = w.Write(info.appendTrailer(nil))
		return err
	})
	if err != nil {
		return info, fmt.Errorf("write backup: %w", err)
	}
	m.log.Info("a backup was written; it counts once it is announced", "rev", info.Rev, "bytes", info.Size)
	return info, nil
}

// catchUp waits until everything that is decided now is committed here, but not
// for long.
func (m *Master) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	return m.meet(ctx, crm.Demand{Level: crm.Leader})
}

// lastHeard returns the newest time that the data tells of: of an edit, or of a
// report that a node lives.
func lastHeard(tx *store.Tx) (time.Time, error) {
	last := int64(0)
	for n, err := range tx.Nodes() {
		if err != nil {
			return time.Time{}, err
		}
		last = max(last, n.SeenMillis, n.LastHLC.Millis())
	}
	return time.UnixMilli(last), nil
}

// A patient writer writes until ctx ends, and remembers why it could not.
type patient struct {
	ctx context.Context
	w   io.Writer
	err error
}

func (p *patient) Write(b []byte) (n int, err error) {
	if err = p.ctx.Err(); err == nil {
		n, err = p.w.Write(b)
	}
	p.err = err
	return n, err
}

// describeBackup says what a transaction holds.
func describeBackup(tx *store.Tx, taken time.Time) (b BackupInfo, err error) {
	b.Format, b.Taken = backupFormat, taken.UTC()
	if b.Rev, err = tx.Rev(); err != nil {
		return b, err
	}
	if b.Rev == 0 {
		return b, &crm.Error{Code: crm.CodeUnavailable, Op: "back up", Message: "this master has no data yet; ask another one"}
	}
	if b.Timeline, err = tx.Timeline(); err != nil {
		return b, err
	}
	if b.Level, err = syncserver.LevelIn(tx); err != nil {
		return b, err
	}
	cluster, err := tx.Meta(metaCluster)
	if err != nil {
		return b, err
	}
	at, err := appliedIn(tx)
	if err != nil {
		return b, err
	}
	state, err := accumulate(tx, b.Rev)
	b.Cluster, b.RaftIndex, b.RaftTerm, b.State = string(cluster), at.index, at.term, hex.EncodeToString(state[:])
	return b, err
}

// Announce logs that a backup file is written and checked, here or through the
// leader: from their next session on, branches may forget what it covers. The
// error is of code wrong_cluster or invalid for a backup that is not of what the
// masters hold, unavailable while not every master knows of backups, and
// otherwise as propose's.
func (m *Master) Announce(ctx context.Context, b BackupInfo) error {
	e, err := b.entry()
	if err != nil {
		return err
	}
	if err := m.announceable(b); err != nil {
		return err
	}
	return m.retry(ctx, func() error {
		id, addr, self := m.ledger.leader()
		switch {
		case self:
			_, _, err := m.ledger.propose(ctx, e)
			return err
		case id == "":
			return syncserver.NoLeader("announce backup")
		}
		return m.ledger.passOn(ctx, addr, e)
	})
}

// announceable judges a backup by what this master holds.
func (m *Master) announceable(b BackupInfo) error {
	return m.ledger.db().View(func(tx *store.Tx) error {
		timeline, err := tx.Timeline()
		if err != nil {
			return err
		}
		head, err := tx.Rev()
		switch {
		case err != nil:
			return err
		case b.Cluster != m.id.Cluster:
			return b.foreign("announce backup", m.id.Cluster)
		case b.Timeline != timeline || b.Rev > head:
			return &crm.Error{Code: crm.CodeInvalid, Op: "announce backup", Item: fmt.Sprintf("rev %d", b.Rev), Message: "the backup is not of what this master holds: it was taken before a restore, or of masters that went another way"}
		}
		return nil
	})
}

// backup notes what a backup covers.
func (f *FSM) backup(e BackupEntry) (Verdict, error) {
	timeline, err := f.tx.Timeline()
	if err != nil {
		return Verdict{}, err
	}
	if e.Timeline != timeline || e.Rev > f.rev {
		return Verdict{Err: &crm.Error{Code: crm.CodeInvalid, Op: "announce backup", Item: fmt.Sprintf("rev %d", e.Rev), Message: "the backup is not of what the masters hold now"}}, nil
	}
	last, err := syncserver.BackupIn(f.tx)
	if err != nil || e.Rev < last.Rev || e.Rev == last.Rev && e.TakenMillis <= last.Millis {
		return Verdict{}, err
	}
	f.cfg.Logger.Info("a backup is announced", "rev", e.Rev, "bytes", e.Size, "sha256", hex.EncodeToString(e.Sum[:]))
	return Verdict{}, syncserver.SetBackup(f.tx, syncserver.Covered{Rev: e.Rev, Millis: e.TakenMillis})
}
