package raftlog

import (
	"encoding/binary"
	"sync"

	"github.com/hashicorp/raft"
)

// Keys that hashicorp/raft uses in its stable store.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// A VoteStore writes a vote atomically. Raft writes the term and the candidate separately, so a crash in
// between would pair the new term with the old candidate (hashicorp/raft issue 661).
type VoteStore struct {
	raft.StableStore
	// Watch is called before a write of Raft's term or vote, so that a stalled disk can be detected. The
	// function that it returns is called after the write.
	Watch func(op string) (done func())

	mu              sync.Mutex // protects pendingVoteTerm
	pendingVoteTerm uint64     // term of the vote whose candidate Raft is about to set
}

// SetUint64 stores a number. A vote's term is only kept in memory, until Set stores it together with the
// candidate.
func (s *VoteStore) SetUint64(key []byte, val uint64) error {
	if string(key) != keyVoteTerm {
		defer s.Watch("a write of Raft's term")()
		return s.StableStore.SetUint64(key, val)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pendingVoteTerm = val
	return nil
}

// Set stores a value. A vote's candidate is prefixed with the vote's term, as 8 big-endian bytes.
func (s *VoteStore) Set(key, val []byte) error {
	if string(key) != keyVoteCandidate {
		return s.StableStore.Set(key, val)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.Watch("a write of Raft's vote")()
	return s.StableStore.Set(key, append(binary.BigEndian.AppendUint64(nil, s.pendingVoteTerm), val...))
}

// GetUint64 returns a stored number. The vote's term is read from the prefix of the stored candidate.
func (s *VoteStore) GetUint64(key []byte) (uint64, error) {
	if string(key) != keyVoteTerm {
		return s.StableStore.GetUint64(key)
	}
	v, err := s.StableStore.Get([]byte(keyVoteCandidate))
	if err != nil || len(v) < 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(v), nil
}

// Get returns a stored value. The vote's candidate is returned without its term prefix.
func (s *VoteStore) Get(key []byte) ([]byte, error) {
	v, err := s.StableStore.Get(key)
	if string(key) != keyVoteCandidate || err != nil || len(v) < 8 {
		return v, err
	}
	return v[8:], nil
}
