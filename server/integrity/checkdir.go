// Package integrity finds damage in a node's files. [CheckDir] checks a stopped node at once, and [Scrubbers] check a
// running one in the background. Checks of both kinds of node describe damage as [api.Finding] values.
package integrity

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// CheckDir runs the integrity checks of a running node on the files of a stopped one. It does not modify
// them. Because opening a replica repairs what it can, a replica's files are first copied to a directory
// under tempDir. If tempDir is "", CheckDir uses the node's encrypted directory if there is one, or else
// the system's temporary directory.
func CheckDir(ctx context.Context, dir, tempDir string) ([]api.Finding, error) {
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return nil, err
	}
	if datadir.PathExists(filepath.Join(dir, datadir.CommittedDir)) {
		return nil, datadir.Errorf("check", dir, "a restore or promotion was interrupted; repeat the command or start the node to finish it")
	}
	if err := fscrypt.CheckUnlocked(dir); err != nil {
		return nil, err
	}
	data := fscrypt.DataPath(dir)
	if data != dir && tempDir == "" {
		tempDir = data // the copy must be encrypted too
	}
	findings, err := checkStore(ctx, id, data, tempDir)
	if err != nil {
		return findings, err
	}
	damaged, err := checkContent(ctx, dir)
	findings = append(findings, damaged...)
	if err != nil || datadir.Missing(filepath.Join(data, "audit")) {
		return findings, err
	}
	ca, err := auth.LoadCACert(dir)
	if err != nil {
		return findings, err
	}
	v, _, err := VerifyAudit(dir, ca, audit.VerifyOptions{First: math.MaxInt64}) // removed entries are reported by audit verify, not here
	if err == nil && v.Finding != nil {
		e := v.Finding.Err()
		findings = append(findings, api.Finding{Kind: "audit", Item: e.Item, Message: e.Message})
	}
	return findings, err
}

func checkStore(ctx context.Context, id datadir.Identity, dir, tempDir string) ([]api.Finding, error) {
	if id.Role == auth.RoleMaster {
		return checkMasterFile(ctx, filepath.Join(dir, "master.db"))
	}
	base, journal := filepath.Join(dir, "base.db"), filepath.Join(dir, "journal.db")
	switch {
	case datadir.Missing(base) && datadir.Missing(journal):
		return nil, nil // the node has never run
	case datadir.Missing(journal):
		const message = "the file is missing; it held the pending edits, so restore it from a backup"
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "check", Item: journal, Message: message}
	case datadir.Missing(base):
		const message = "the file is missing, so the journal cannot be checked; " +
			"start the node to download it from the masters again"
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "check", Item: base, Message: message}
	}
	return checkReplicaFiles(ctx, id, base, journal, tempDir)
}

func checkMasterFile(ctx context.Context, path string) (out []api.Finding, err error) {
	if datadir.Missing(path) {
		return nil, nil // the node has never run
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	err = db.View(func(tx *store.Tx) error {
		findings, err := tx.Check(ctx)
		out = MasterFindings(findings)
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil || len(out) > 0 {
		return out, err
	}
	return checkMasterKeys(ctx, filepath.Dir(path))
}

// checkReplicaFiles keeps both files open while it copies them. This prevents a node from starting and
// writing to them, and ensures that an unusable file is reported instead of being repaired in the copy.
func checkReplicaFiles(ctx context.Context, id datadir.Identity, base, journal, tempDir string) (out []api.Finding, err error) {
	workDir, err := os.MkdirTemp(tempDir, "tradepost-check-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workDir)) }()
	b, err := store.Open(base, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer b.Close() // read-only, so a close error loses nothing
	j, err := store.OpenJournal(journal, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer j.Close()
	baseLog, journalLog := store.LogPaths(base), store.LogPaths(journal) // only a crash leaves them
	for _, path := range slices.DeleteFunc(slices.Concat(baseLog[:], journalLog[:], []string{base, journal}), datadir.Missing) {
		if err := copyFile(path, filepath.Join(workDir, filepath.Base(path))); err != nil {
			return nil, fmt.Errorf("check: copy %s: %w", path, err)
		}
	}
	return checkReplicaCopy(ctx, id, workDir)
}

func checkReplicaCopy(ctx context.Context, id datadir.Identity, dir string) ([]api.Finding, error) {
	r, err := replica.Open(replica.Config{
		Business: rule.Business{},
		Dir:      dir, ID: replica.ID{Cluster: id.Cluster, Site: id.Site, Node: id.Node}, Masters: func() []string { return nil },
		Dial: func(context.Context, string) (net.Conn, error) {
			return nil, errors.New("networking is disabled during a check")
		},
		Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	findings, err := r.Check(ctx)
	return ReplicaFindings(findings), errors.Join(err, r.Close())
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// checkContent verifies the file content of the stopped node in dir.
func checkContent(ctx context.Context, dir string) ([]api.Finding, error) {
	blobs, err := datadir.LastBlobs(dir)
	if err != nil {
		return nil, err
	}
	local := datadir.Blobs(dir)
	damage, err := blobsync.CheckStore(ctx, blobs, local, func(ctx context.Context, id blob.ID) error {
		if datadir.PathExists(local.Path(id)) { // opening it through a bucket would move it there
			return blob.Verify(ctx, local, id)
		}
		return blob.Verify(ctx, blobs, id)
	})
	return ContentFindings(damage), err
}

// checkMasterKeys verifies that the stopped master in dir can decrypt its encrypted values.
func checkMasterKeys(ctx context.Context, dir string) ([]api.Finding, error) {
	ring, ringErr := datadir.ReadKeyring(dir)
	report, err := recovery.VerifyEncryptedFile(ctx, filepath.Join(dir, "master.db"), ring)
	if err == nil && report.Unreadable() > 0 {
		err = ringErr
	}
	if err != nil {
		return nil, err
	}
	return EncryptionFindings(report), nil
}
