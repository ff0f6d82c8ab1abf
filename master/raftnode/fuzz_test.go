package raftnode

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// FuzzInstallSnapshot sends a modified snapshot to a lagging master. The master must either reject it and
// keep its own database, or end up with a readable one.
func FuzzInstallSnapshot(f *testing.F) {
	const index = 12
	good, localDB := fsmtest.Database(f, index), fsmtest.Database(f, 3)
	f.Add(uint32(0), []byte("garbage"), uint16(0))
	f.Add(uint32(4096), []byte{0xff, 1, 2}, uint16(0))
	f.Add(uint32(3*4096+8), []byte{1, 0, 0xff, 0xff}, uint16(0))
	f.Add(uint32(0), []byte{}, uint16(1))
	f.Fuzz(func(t *testing.T, at uint32, patch []byte, cut uint16) {
		b := bytes.Clone(good)
		copy(b[int(at)%len(b):], patch)
		b = b[:len(b)-int(cut)%len(b)]
		s := snapshotsOf(t, localDB)
		if err := installFile(s, b, index); err != nil {
			if got := s.fsm.Applied(); got != 3 {
				t.Errorf("the snapshot was rejected (%v), but the applied index changed to %d", err, got)
			}
		}
		_ = s.fsm.DB().View(func(tx *store.Tx) error {
			found, err := tx.Check(t.Context())
			if s.fsm.Applied() == 3 && (err != nil || len(found) > 0) {
				t.Errorf("the original database was kept but has findings %v, error %v", found, err)
			}
			return err
		})
	})
}

// installFile installs a snapshot from the leader as Raft does.
func installFile(s *snapshots, b []byte, index uint64) error {
	k, err := s.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		return err
	}
	for len(b) > 0 {
		n := min(len(b), 64<<10)
		if _, err := k.Write(b[:n]); err != nil {
			return errors.Join(err, k.Cancel())
		}
		b = b[n:]
	}
	if err := k.Close(); err != nil {
		return err
	}
	_, r, err := s.Open(k.ID())
	if err != nil {
		return err
	}
	return errors.Join(s.fsm.Restore(r), r.Close())
}

// FuzzFetchSeed feeds arbitrary responses to a joining master. It must not install an invalid database or
// keep more bytes than it received.
func FuzzFetchSeed(f *testing.F) {
	file := fsmtest.Database(f, 3)[:4096]
	sum := sha256.Sum256(file)
	seedResponse := func(size uint64, rest []byte) []byte {
		b := append([]byte{seedOK}, sum[:]...)
		for _, n := range []uint64{size, 0} {
			for shift := 56; shift >= 0; shift -= 8 {
				b = append(b, byte(n>>shift))
			}
		}
		return append(b, rest...)
	}
	f.Add(seedResponse(uint64(len(file)), file))
	f.Add(seedResponse(1<<63, file))
	f.Add(seedResponse(0, nil))
	f.Add([]byte{seedTryOther, 0, 3, 'n', 'o', '!'})
	f.Add([]byte{seedRefused, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, response []byte) {
		dir := t.TempDir()
		s := &seeder{dir: dir, peers: []string{"m1"}, log: slog.New(slog.DiscardHandler)}
		s.dial = func(context.Context, string) (net.Conn, error) {
			return flow.Watch(&cannedConn{r: bytes.NewReader(response)}, 0), nil
		}
		for range 2 { // the second attempt resumes the partial download
			if err := s.fetch(t.Context(), "m1", false); err == nil {
				t.Errorf("response %x was accepted as a database", response)
			}
		}
		if p := s.partialDownload(); p.size > 2*int64(len(response)) {
			t.Errorf("kept %d bytes from two responses of %d bytes", p.size, len(response))
		}
		if _, err := os.Stat(filepath.Join(dir, "master.db")); err == nil {
			t.Error("master.db was created")
		}
	})
}

// cannedConn is a connection that returns fixed bytes and then EOF.
type cannedConn struct {
	net.Conn // nil; its other methods are never called
	r        *bytes.Reader
}

func (c *cannedConn) Read(b []byte) (int, error)      { return c.r.Read(b) }
func (c *cannedConn) Write(b []byte) (int, error)     { return len(b), nil }
func (c *cannedConn) Close() error                    { return nil }
func (c *cannedConn) SetDeadline(time.Time) error     { return nil }
func (c *cannedConn) SetReadDeadline(time.Time) error { return nil }
