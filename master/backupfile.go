package master

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A BackupInfo describes a backup. It is stored as a JSON trailer at the end of the backup file.
type BackupInfo api.BackupInfo

const (
	backupFormat   = 4
	backupMagic    = "TPBACKUP"
	footerSize     = 4 + 4 + len(backupMagic)
	maxTrailerSize = 64 << 10
)

var trailerCRC = crc32.MakeTable(crc32.Castagnoli)

func (b BackupInfo) appendTrailer(dst []byte) []byte {
	trailer, err := json.Marshal(b)
	if err != nil {
		panic("master: encode backup trailer: " + err.Error())
	}
	dst = append(dst, trailer...)
	dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(trailer, trailerCRC))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(trailer)))
	return append(dst, backupMagic...)
}

func (b BackupInfo) entry() (fsm.BackupEntry, error) {
	e := fsm.BackupEntry{Timeline: b.Timeline, Rev: b.Rev, RaftIndex: b.RaftIndex, TakenMillis: b.CreatedAt.UnixMilli(), Size: uint64(b.Size)}
	sum, err := hex.DecodeString(b.SHA256)
	if err != nil || len(sum) != len(e.Sum) || b.Rev == 0 || b.Rev >= crm.Pending || b.Size <= 0 || e.TakenMillis < 0 || e.TakenMillis > fsm.MaxMillis {
		const message = "invalid backup description; use the output of `tradepost backup verify`"
		return e, &crm.Error{Code: crm.CodeInvalid, Op: "announce backup", Message: message}
	}
	copy(e.Sum[:], sum)
	return e, nil
}

// wrongClusterError returns the error for a backup of another cluster.
func (b BackupInfo) wrongClusterError(op, cluster string) error {
	message := fmt.Sprintf("the backup belongs to cluster %s, not %s; use a backup of this cluster", b.Cluster, cluster)
	return &crm.Error{Code: syncserver.CodeWrongCluster, Op: op, Item: b.Cluster, Message: message}
}

func corruptBackupError(path, format string, args ...any) error {
	message := fmt.Sprintf(format, args...) + "; use another copy of the file or an earlier backup"
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read snapshot", Item: path, Message: message}
}

// ReadBackup reads the trailer of a backup file without verifying the database. The error has code corrupt
// if the file is truncated or is not a backup, and format if it was written in another format version.
func ReadBackup(path string) (b BackupInfo, err error) {
	f, err := os.Open(path)
	if err != nil {
		return b, readBackupError(path, err)
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return b, readBackupError(path, err)
	}
	footer := make([]byte, footerSize)
	if _, err := f.ReadAt(footer, size-int64(footerSize)); err != nil || string(footer[8:]) != backupMagic {
		return b, corruptBackupError(path, "the trailer is missing: the file is truncated or is not a snapshot")
	}
	n := int64(binary.BigEndian.Uint32(footer[4:]))
	if n > maxTrailerSize || n > size-int64(footerSize) {
		return b, corruptBackupError(path, "invalid trailer size of %d bytes", n)
	}
	trailer := make([]byte, n)
	if _, err := f.ReadAt(trailer, size-int64(footerSize)-n); err != nil {
		return b, readBackupError(path, err)
	}
	if crc32.Checksum(trailer, trailerCRC) != binary.BigEndian.Uint32(footer) {
		return b, corruptBackupError(path, "trailer checksum mismatch")
	}
	if err := json.Unmarshal(trailer, &b); err != nil {
		return b, corruptBackupError(path, "cannot parse the trailer: %v", err)
	}
	if b.Format < backupFormat {
		message := fmt.Sprintf("format version %d is not supported (want %d); restore it with the build that wrote it",
			b.Format, backupFormat)
		return b, &crm.Error{Code: crm.CodeFormat, Op: "read snapshot", Item: path, Message: message}
	}
	if b.Format > backupFormat {
		message := fmt.Sprintf("format %d was written by a newer version of tradepost; upgrade this binary", b.Format)
		return b, &crm.Error{Code: crm.CodeFormat, Op: "read snapshot", Item: path, Message: message}
	}
	if got, want := size-int64(footerSize)-n, b.Size+b.contentSize(); got != want || min(b.Size, b.contentSize()) < 0 {
		return b, corruptBackupError(path, "the database and the files are %d bytes, expected %d", got, want)
	}
	return b, nil
}

func readBackupError(path string, err error) error {
	code := crm.CodeInternal
	switch {
	case errors.Is(err, os.ErrNotExist):
		code = crm.CodeNotFound
	case errors.Is(err, os.ErrPermission):
		code = crm.CodeForbidden
	}
	return &crm.Error{Code: code, Op: "read snapshot", Item: path, Message: "the file cannot be read", Err: err}
}

// VerifyBackup reads the database in a backup file. It verifies its checksum and the trailer, and runs
// [store.Tx.Check]. If the error is nil, this binary can restore the file. It returns the errors of
// ReadBackup, and code protocol_version if this binary does not support the backup's cluster version.
func VerifyBackup(ctx context.Context, path string) (BackupInfo, error) {
	b, err := ReadBackup(path)
	if err != nil {
		return b, err
	}
	if b.ClusterVersion > syncproto.MaxVersion {
		message := fmt.Sprintf("the backup has cluster version %d, but this binary supports only up to %d; upgrade it",
			b.ClusterVersion, syncproto.MaxVersion)
		return b, &crm.Error{Code: syncproto.CodeVersion, Op: "read snapshot", Item: path, Message: message}
	}
	if err := b.verifyChecksum(ctx, path); err != nil {
		return b, err
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return b, err
	}
	err = db.View(func(tx *store.Tx) error { return b.verifyDatabase(ctx, path, tx) })
	return b, errors.Join(err, db.Close())
}

func (b BackupInfo) verifyChecksum(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return readBackupError(path, err)
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.CopyN(&ctxWriter{ctx: ctx, w: sum}, f, b.Size); err != nil {
		return readBackupError(path, err)
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != b.SHA256 {
		return corruptBackupError(path, "the database has SHA-256 %s, expected %s", got, b.SHA256)
	}
	return nil
}

// verifyDatabase checks the database's integrity and compares it with the trailer.
func (b BackupInfo) verifyDatabase(ctx context.Context, path string, tx *store.Tx) error {
	findings, err := tx.Check(ctx)
	if err != nil {
		return err
	}
	if len(findings) > 0 {
		return corruptBackupError(path, "%d integrity errors, first: %s %s: %s", len(findings), findings[0].Bucket, findings[0].Item, findings[0].Detail)
	}
	got, err := describeBackup(tx, b.CreatedAt)
	if err != nil {
		return err
	}
	got.Size, got.SHA256, got.CreatedAt, got.FileCount, got.Stale = b.Size, b.SHA256, b.CreatedAt, b.FileCount, b.Stale
	if got != b {
		return corruptBackupError(path,
			"the database has revision %d, timeline %d and state hash %s, but the trailer has %d, %d and %s",
			got.Rev, got.Timeline, got.StateHash, b.Rev, b.Timeline, b.StateHash)
	}
	return nil
}
