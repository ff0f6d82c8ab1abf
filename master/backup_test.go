package master

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// saveBackup writes a backup of the master to a file and verifies it.
func (r *testCluster) saveBackup(m *testMaster) (string, BackupInfo) {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "backup.db")
	f, err := os.Create(path)
	if err != nil {
		r.t.Fatal(err)
	}
	written, err := m.Backup(r.t.Context(), f, BackupContent{})
	if err := errors.Join(err, f.Close()); err != nil {
		r.t.Fatal(err)
	}
	got, err := VerifyBackup(r.t.Context(), path)
	if err != nil || got != written {
		r.t.Fatalf("VerifyBackup = %+v, want %+v; error %v", got, written, err)
	}
	return path, got
}

// A backup from any master includes everything committed before the call. After it is announced through a
// follower, every master and every Welcome reports it. Announcing an older backup changes nothing.
func TestBackup_IsAnnouncedThroughAnyMaster(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		rev := r.commit(r.leader(), createAccount(newID(), "acme", "north"))
		m := r.follower()
		_, first := r.saveBackup(m)
		r.commit(r.leader(), createAccount(newID(), "fjord", "north"))
		_, second := r.saveBackup(m)
		if first.Rev != rev || second.Rev != rev+1 || first.Cluster != "c1" || first.SHA256 == second.SHA256 {
			t.Errorf("got backups %+v and %+v, want revision %d and the next one", first, second, rev)
		}
		for _, b := range []BackupInfo{second, first} {
			if err := m.AnnounceBackup(t.Context(), b); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range r.masters {
			r.waitFor("the announcement", func() bool { return m.Status().Backup == second.Rev })
			if at := m.Status().BackupAt; at.UnixMilli() != second.CreatedAt.UnixMilli() {
				t.Errorf("master %d: taken %v, want %v", m.node, at, second.CreatedAt)
			}
			s, err := m.nodeStatus(1)
			if err != nil || s.Welcome().BackupRev != second.Rev {
				t.Errorf("master %d: Welcome has backup %d, error %v", m.node, s.Welcome().BackupRev, err)
			}
		}
	})
}

// A master without a leader backs up its local state, and dates the backup by the last activity in that
// state.
func TestBackup_WithoutLeader(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		rev := r.commit(r.leader(), createAccount(newID(), "acme", "north"))
		m := r.follower()
		_, original := r.saveBackup(m)
		for _, other := range r.masters {
			if other != m {
				other.stop()
			}
		}
		time.Sleep(time.Minute)
		_, delayed := r.saveBackup(m)
		if delayed.Rev != rev || delayed.CreatedAt.Sub(original.CreatedAt).Abs() > 10*time.Second {
			t.Errorf("backup after a minute without a leader = %+v, want about the same as %+v", delayed, original)
		}
	})
}

// A backup that does not match the cluster's data is not announced.
func TestBackup_MismatchedBackupIsNotAnnounced(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		_, good := r.saveBackup(m)
		for name, c := range map[string]struct {
			edit func(*BackupInfo)
			want crm.Code
		}{
			"other cluster":      {func(b *BackupInfo) { b.Cluster = "c2" }, syncserver.CodeWrongCluster},
			"other timeline":     {func(b *BackupInfo) { b.Timeline += 2 }, crm.CodeInvalid},
			"future revision":    {func(b *BackupInfo) { b.Rev += 100 }, crm.CodeInvalid},
			"without a checksum": {func(b *BackupInfo) { b.SHA256 = "" }, crm.CodeInvalid},
			"zero revision":      {func(b *BackupInfo) { b.Rev = 0 }, crm.CodeInvalid},
		} {
			b := good
			c.edit(&b)
			if err := m.AnnounceBackup(t.Context(), b); crm.CodeOf(err) != c.want {
				t.Errorf("%s: %v, want code %s", name, err, c.want)
			}
		}
		if got := m.Status().Backup; got != 0 {
			t.Errorf("a wrong backup was announced: %d", got)
		}
	})
}

// VerifyBackup detects truncation, changed bytes, and a trailer that does not match the database.
func TestVerifyBackup_DetectsCorruption(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		r.commit(r.leader(), createAccount(newID(), "acme", "north"))
		path, info := r.saveBackup(r.leader())
		original, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		database := original[:info.Size]
		withEditedTrailer := func(edit func(*BackupInfo)) []byte {
			b := info
			edit(&b)
			return b.appendTrailer(bytes.Clone(database))
		}
		flipped := func(at int64) []byte { b := bytes.Clone(original); b[at] ^= 0x40; return b }
		for name, c := range map[string]struct {
			file []byte
			want crm.Code
		}{
			"empty file":                    {nil, crm.CodeCorrupt},
			"only a database":               {database, crm.CodeCorrupt},
			"truncated":                     {original[:len(original)/2], crm.CodeCorrupt},
			"the last byte is missing":      {original[:len(original)-1], crm.CodeCorrupt},
			"a byte of a page changed":      {flipped(info.Size / 2), crm.CodeCorrupt},
			"a byte of the trailer changed": {flipped(info.Size + 20), crm.CodeCorrupt},
			"a piece is missing":            {append(bytes.Clone(original[:4096]), original[8192:]...), crm.CodeCorrupt},
			"trailer has wrong rev":         {withEditedTrailer(func(b *BackupInfo) { b.Rev++ }), crm.CodeCorrupt},
			"trailer has wrong state":       {withEditedTrailer(func(b *BackupInfo) { b.StateHash = b.SHA256 }), crm.CodeCorrupt},
			"trailer has wrong cluster":     {withEditedTrailer(func(b *BackupInfo) { b.Cluster = "c2" }), crm.CodeCorrupt},
			"a newer format":                {withEditedTrailer(func(b *BackupInfo) { b.Format++ }), crm.CodeFormat},
			"an older format":               {withEditedTrailer(func(b *BackupInfo) { b.Format-- }), crm.CodeFormat},
			"unsupported cluster version":   {withEditedTrailer(func(b *BackupInfo) { b.ClusterVersion = syncproto.MaxVersion + 1 }), syncproto.CodeVersion},
			"unmodified":                    {original, ""},
		} {
			bad := filepath.Join(t.TempDir(), "b.db")
			if err := os.WriteFile(bad, c.file, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := VerifyBackup(t.Context(), bad); crm.CodeOf(err) != c.want {
				t.Errorf("%s: %v, want code %q", name, err, c.want)
			}
		}
		if _, err := VerifyBackup(t.Context(), path+".not"); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("missing file: got %v, want not_found", err)
		}
	})
}

// A canceled backup fails and releases its read transaction.
func TestBackup_StopsWhenCanceled(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := r.leader().Backup(ctx, new(bytes.Buffer), BackupContent{}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
		if got := r.leader().raftNode.DB().Stats().OpenReads; got != 0 {
			t.Errorf("%d read transactions are open", got)
		}
	})
}
