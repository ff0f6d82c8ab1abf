package fsm

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/store"
)

// A RaftConfig is the Raft configuration and the index of the entry that set it.
type RaftConfig struct {
	Index uint64
	raft.Configuration
}

// encode returns the index as 8 big-endian bytes, followed by raft.EncodeConfiguration.
func (c RaftConfig) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, c.Index), raft.EncodeConfiguration(c.Configuration)...)
}

// ReadRaftConfig returns the stored Raft configuration, or zero if there is none.
func ReadRaftConfig(tx *store.Tx) (RaftConfig, error) {
	b, err := tx.Meta(metaServers)
	if err != nil || len(b) < 8 {
		return RaftConfig{}, err
	}
	return RaftConfig{binary.BigEndian.Uint64(b), raft.DecodeConfiguration(b[8:])}, nil
}

// ApplyConfiguration records a new Raft configuration.
func (f *FSM) ApplyConfiguration(at Position, c raft.Configuration) ApplyResult {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.apply(at, func() (ApplyResult, error) {
		f.raftConfig = RaftConfig{at.Index, c}
		return ApplyResult{}, nil
	})
}

// RecordSnapshot advances the applied position to the snapshot's index. The snapshot may end with Raft's
// internal entries, which the FSM never sees. If the position did not cover them, a restarted master would
// look for them in a log that has since been truncated.
func (f *FSM) RecordSnapshot(m raft.SnapshotMeta) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.haltErr != nil {
		return ErrHalted
	}
	if m.ConfigurationIndex > f.raftConfig.Index {
		f.raftConfig = RaftConfig{m.ConfigurationIndex, m.Configuration}
	}
	if m.Index <= f.lastEvaluated.Index {
		return nil
	}
	f.lastEvaluated = Position{m.Index, m.Term}
	if err := f.begin(); err != nil {
		return err
	}
	return f.commitOrHalt()
}

// Replace atomically replaces the database with the file at path, and continues from its position.
func (f *FSM) Replace(path string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.haltErr != nil {
		return ErrHalted
	}
	if err := f.commitOrHalt(); err != nil { // ends the open write transaction, and keeps the old state complete if the swap fails
		return err
	}
	if err := f.data.Replace(path); err != nil {
		return fmt.Errorf("install snapshot: %w", err)
	}
	f.checkpoints = nil
	return f.load()
}
