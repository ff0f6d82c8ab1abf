package raftnode

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// seedCopyTTL is how long a database copy is kept after it was last read. After that, the next request makes
// a new copy. Raft sends the entries that are newer than the copy.
const seedCopyTTL = time.Hour

// A seedStore keeps a copy of the database so that an interrupted transfer can resume. The live file
// changes, and a long read transaction on it would prevent any page from being reused.
type seedStore struct {
	path string
	data *fsm.FSM

	mu     sync.Mutex // protects the fields below; held while a copy is made
	size   int64      // 0 if there is no copy
	sum    [sha256.Size]byte
	expiry *time.Timer // deletes the copy after seedCopyTTL
}

func newSeedStore(dir string, data *fsm.FSM) *seedStore {
	s := &seedStore{path: filepath.Join(dir, "seed.db"), data: data}
	s.drop() // an earlier process may have left a copy
	return s
}

// open opens the copy, creating it first if necessary.
func (s *seedStore) open() (f *os.File, size int64, sum [sha256.Size]byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size == 0 {
		if err := s.create(); err != nil {
			return nil, 0, sum, errors.Join(fmt.Errorf("copy the records: %w", err), os.Remove(s.path))
		}
		s.expiry = time.AfterFunc(seedCopyTTL, s.drop)
	}
	f, err = os.Open(s.path)
	return f, s.size, s.sum, err
}

func (s *seedStore) create() error {
	f, err := os.OpenFile(s.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	h := sha256.New()
	err = s.data.ViewCopy(func(tx *store.Tx) error {
		s.size, err = tx.WriteTo(io.MultiWriter(f, h))
		return err
	})
	h.Sum(s.sum[:0])
	if err = errors.Join(err, f.Close()); err != nil {
		s.size = 0
	}
	return err
}

// has reports whether the current copy has the given checksum.
func (s *seedStore) has(sum [sha256.Size]byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size > 0 && s.sum == sum
}

// drop deletes the copy. Transfers in progress can still finish.
func (s *seedStore) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expiry != nil {
		s.expiry.Stop()
	}
	s.size = 0
	os.Remove(s.path)
}

// serveSeed sends the database copy to a joining master; see seed.go.
func (rn *Node) serveSeed(c *trackedConn) error {
	c.raw.SetTimeout(peer.Timeout)
	var request [seedRequestSize]byte
	if _, err := io.ReadFull(c, request[:]); err != nil {
		return err
	}
	if err := rn.checkSeedRequest(c, request[:]); err != nil {
		return refuseSeed(c, err)
	}
	f, size, sum, err := rn.seeds.open()
	if err != nil {
		return errors.Join(err, refuseSeed(c, err))
	}
	defer f.Close()
	var offset int64
	if have := int64(binary.BigEndian.Uint64(request[1+sha256.Size:])); [sha256.Size]byte(request[1:]) == sum && have <= size {
		offset = have
	}
	response := append([]byte{seedOK}, sum[:]...)
	response = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(response, uint64(size)), uint64(offset))
	if _, err := c.Write(response); err != nil {
		return err
	}
	return rn.seeds.send(c, io.NewSectionReader(f, offset, size-offset))
}

// checkSeedRequest returns an error if this master cannot or must not serve the request.
func (rn *Node) checkSeedRequest(c *trackedConn, request []byte) error {
	select {
	case <-rn.opened:
	default:
		return errors.New("this master is starting; try again")
	}
	if rn.Stopped() || rn.fsm.Applied() == 0 {
		return errors.New("this master has no data to send; try another master")
	}
	if request[0] == 1 && !rn.seeds.has([sha256.Size]byte(request[1:])) {
		return errors.New("this master has a different copy of the database")
	}
	if c.peer == 0 {
		return nil
	}
	if err := rn.checkRemoved(c.peer); err != nil {
		return err
	}
	servers, _, err := rn.Servers()
	for _, s := range servers {
		if NodeOf(s.ID) == c.peer && s.Suffrage == raft.Voter {
			message := fmt.Sprintf("node %d is already a voter but has no data, so entries that it acknowledged are lost; "+
				"remove it with `tradepost node remove %s` and join a new master with an empty data directory",
				c.peer, s.ID)
			return &crm.Error{Code: CodeQuarantined, Op: "fetch records", Message: message}
		}
	}
	return err
}

func refuseSeed(c *trackedConn, cause error) error {
	status, text := byte(seedTryOther), cause.Error()
	if e, ok := errors.AsType[*crm.Error](cause); ok && (e.Code == CodeQuarantined || e.Code == crm.CodeRemoved) {
		status, text = seedRefused, e.Message
	}
	response := binary.BigEndian.AppendUint16([]byte{status}, uint16(len(text)))
	_, err := c.Write(append(response, text...))
	return err
}

// send writes r, a part of the copy, to w. It keeps the copy meanwhile, however slow the link is.
func (s *seedStore) send(w io.Writer, r io.Reader) error {
	for {
		s.postponeExpiry()
		if _, err := io.CopyN(w, r, 256<<10); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (s *seedStore) postponeExpiry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size > 0 {
		s.expiry.Reset(seedCopyTTL)
	}
}
