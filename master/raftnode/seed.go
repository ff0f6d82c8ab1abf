package raftnode

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// A joining master fetches a copy of the database from another master before it starts Raft, which then
// only has to send the latest entries. Raft could send a snapshot itself, but it restarts the transfer
// after a restart, a long outage or an election, and the follower is blocked meanwhile.
//
//	request   only 1 ‖ sum 32 ‖ offset 8      only = 1: accept only the copy with this sum
//	response  1 ‖ sum 32 ‖ size 8 ‖ offset 8 ‖ bytes from offset on, or
//	          2 ‖ length 2 ‖ text             failed; try another master, or
//	          3 ‖ length 2 ‖ text             refused; every master will refuse
//
// Sum is the SHA-256 of a copy, or zero if the requester has no partial download. Numbers are big-endian.
const (
	seedOK       = 1
	seedTryOther = 2
	seedRefused  = 3

	seedRequestSize        = 1 + sha256.Size + 8
	seedResponseHeaderSize = sha256.Size + 8 + 8
)

const (
	seedCopyTimeout       = 10 * time.Minute // timeout for the first response byte; the sender may have to make a copy first
	maxSeedAttempts       = 6                // maximum consecutive retries that receive no new bytes
	maxSeedResumeAttempts = 3                // how many of those retries only try to resume the partial download
)

// A seeder fetches the database of a running cluster into dir.
type seeder struct {
	dir   string
	peers []string
	dial  func(ctx context.Context, addr string) (net.Conn, error) // connects through a flow.Conn and sends connSeed
	log   *slog.Logger
}

// Seed fetches the database into cfg.Dir from one of the masters at the Raft addresses in peers. Call it
// before Open on a master that has joined but never run. It does nothing if the database exists. If the
// connection breaks, ctx ends or the process is killed, the download resumes as long as a master still has
// the same copy. Without Seed, Raft sends a snapshot instead.
//
// The error has code quarantined if the node was removed, or if it is already a voter, which means that it
// lost its files. Otherwise it is the error of the last attempt.
func Seed(ctx context.Context, cfg Config, peers []string) error {
	cfg = cfg.withDefaults()
	s := &seeder{dir: cfg.Dir, peers: peers, log: cfg.Logger}
	s.dial = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := peer.Dial(ctx, cfg.Dial, addr, cfg.ClientTLS)
		if err != nil {
			return nil, err
		}
		if _, err := c.Write([]byte{connSeed}); err != nil {
			return nil, errors.Join(err, c.Close())
		}
		return c, nil
	}
	return s.run(ctx)
}

func (s *seeder) run(ctx context.Context) error {
	if _, err := os.Stat(filepath.Join(s.dir, "master.db")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for failures := 0; ; failures++ {
		before := s.partialDownload().size
		err := s.tryPeers(ctx, before == 0 || failures > maxSeedResumeAttempts)
		if err == nil || crm.CodeOf(err) == CodeQuarantined || ctx.Err() != nil {
			return err
		}
		if s.partialDownload().size > before {
			failures = -1
		}
		if failures == maxSeedAttempts {
			return err
		}
		s.log.Info("database download incomplete; retrying", "bytes", s.partialDownload().size, "error", err)
		select {
		case <-time.After(time.Duration(1+failures) * time.Second):
		case <-ctx.Done():
		}
	}
}

// tryPeers asks each peer in turn until one sends data. Unless acceptAnyCopy is set, it accepts only the
// rest of the partial download.
func (s *seeder) tryPeers(ctx context.Context, acceptAnyCopy bool) error {
	err := error(&crm.Error{Code: crm.CodeUnavailable, Op: "fetch records", Message: "no master address is known; specify one, or let Raft send a snapshot"})
	for _, addr := range s.peers {
		before := s.partialDownload()
		if err = s.fetch(ctx, addr, !acceptAnyCopy); err == nil || crm.CodeOf(err) == CodeQuarantined || s.partialDownload() != before {
			return err
		}
	}
	return err
}

// A partialSeed is an incomplete download of a database copy. Its file name contains the checksum of the
// complete copy.
type partialSeed struct {
	path string // "" if there is none
	sum  [sha256.Size]byte
	size int64 // bytes received so far
}

const partialGlob = "seed-*.part"

func (s *seeder) partialDownload() (p partialSeed) {
	paths, _ := filepath.Glob(filepath.Join(s.dir, partialGlob))
	for _, path := range paths {
		hexSum := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(path), "seed-"), ".part")
		sum, err := hex.DecodeString(hexSum)
		st, serr := os.Stat(path)
		if err == nil && serr == nil && len(sum) == sha256.Size {
			p = partialSeed{path: path, size: st.Size()}
			copy(p.sum[:], sum)
		}
	}
	return p
}

// deletePartial deletes the partial download.
func (s *seeder) deletePartial() error {
	p := s.partialDownload()
	if p.path == "" {
		return nil
	}
	return os.Remove(p.path)
}

// fetch downloads one master's copy, resuming the partial download if it is of the same copy.
func (s *seeder) fetch(ctx context.Context, addr string, resumeOnly bool) error {
	c, err := s.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	have := s.partialDownload()
	want, size, err := s.requestSeed(c, have, resumeOnly)
	if err != nil {
		return fmt.Errorf("fetch records from %s: %w", addr, err)
	}
	if want != have.sum {
		if err := s.deletePartial(); err != nil {
			return err
		}
	}
	path := filepath.Join(s.dir, "seed-"+hex.EncodeToString(want[:])+".part")
	if err := receiveSeed(c, path, size); err != nil {
		return fmt.Errorf("fetch records from %s: %w", addr, err)
	}
	return s.install(path, want)
}

// requestSeed sends the request and reads the response header. It returns the checksum and the total size
// of the copy that the master will send.
func (s *seeder) requestSeed(c net.Conn, have partialSeed, resumeOnly bool) (sum [sha256.Size]byte, size int64, err error) {
	flow.Of(c).SetTimeout(seedCopyTimeout)
	defer flow.Of(c).SetTimeout(peer.Timeout)
	request := make([]byte, 1, seedRequestSize)
	if resumeOnly {
		request[0] = 1
	}
	request = binary.BigEndian.AppendUint64(append(request, have.sum[:]...), uint64(have.size))
	if _, err := c.Write(request); err != nil {
		return sum, 0, err
	}
	var status [1]byte
	if _, err := io.ReadFull(c, status[:]); err != nil {
		return sum, 0, err
	}
	if status[0] != seedOK {
		return sum, 0, readRefusal(c, status[0])
	}
	var header [seedResponseHeaderSize]byte
	if _, err := io.ReadFull(c, header[:]); err != nil {
		return sum, 0, err
	}
	copy(sum[:], header[:])
	size = int64(binary.BigEndian.Uint64(header[sha256.Size:]))
	offset := int64(binary.BigEndian.Uint64(header[sha256.Size+8:]))
	if offset != 0 && (sum != have.sum || offset != have.size) || offset == 0 && sum == have.sum && have.size != 0 {
		return sum, 0, fmt.Errorf("the master resumes at offset %d, but %d bytes were received", offset, have.size)
	}
	return sum, size, nil
}

func readRefusal(c net.Conn, status byte) error {
	var n [2]byte
	if _, err := io.ReadFull(c, n[:]); err != nil {
		return err
	}
	text := make([]byte, binary.BigEndian.Uint16(n[:]))
	if _, err := io.ReadFull(c, text); err != nil {
		return err
	}
	code := crm.CodeUnavailable
	if status == seedRefused {
		code = CodeQuarantined
	}
	return &crm.Error{Code: code, Op: "fetch records", Message: string(text)}
}

// receiveSeed appends to the file at path until it has size bytes.
func receiveSeed(c net.Conn, path string, size int64) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	if n, err := io.CopyN(f, c, size-st.Size()); err != nil {
		return fmt.Errorf("after %d of %d bytes: %w", st.Size()+n, size, err)
	}
	return f.Sync()
}

// install verifies a complete download and makes it the directory's database.
func (s *seeder) install(path string, want [sha256.Size]byte) error {
	got, err := fileChecksum(path)
	if err != nil {
		return err
	}
	if got != want {
		return errors.Join(errors.New("the downloaded database failed its checksum and will be fetched again"), s.deletePartial())
	}
	at, err := readAppliedFromFile(path)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(s.dir, "raft"), 0o700); err != nil {
		return err
	}
	if err := writeInstallMarker(s.dir, at); err != nil {
		return err
	}
	if err := os.Rename(path, filepath.Join(s.dir, "master.db")); err != nil {
		return err
	}
	s.log.Info("database download complete", "raft_index", at.Index)
	return atomicfile.SyncDir(s.dir)
}

func fileChecksum(path string) (sum [sha256.Size]byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return sum, err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	h.Sum(sum[:0])
	return sum, err
}

func readAppliedFromFile(path string) (at fsm.Position, err error) {
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return at, err
	}
	err = db.View(func(tx *store.Tx) error {
		at, err = fsm.ReadApplied(tx)
		return err
	})
	return at, errors.Join(err, db.Close())
}
