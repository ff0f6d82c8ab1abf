package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// A BackupInfo is the trailer of a backup file. It describes the database that precedes it.
//
//	backup file   database <size> ‖ files ‖ JSON of BackupInfo <n> ‖ crc32c of the JSON <4> ‖ n <4> ‖ "TPBACKUP" <8>
//	file          owner <16> ‖ SHA-256 <32> ‖ size <8> ‖ content <size>
//
// The database is a snapshot of a master's base file, so the backup can be opened as a base file. Numbers
// are big-endian.
type BackupInfo struct {
	Format         int       `json:"format"`
	Cluster        string    `json:"cluster"`
	Timeline       uint64    `json:"timeline,string"`
	Rev            crm.Rev   `json:"rev"` // the backup includes everything committed up to this revision
	RaftIndex      uint64    `json:"raft_index"`
	RaftTerm       uint64    `json:"raft_term"`
	ClusterVersion uint16    `json:"cluster_version"` // the active cluster version
	CreatedAt      time.Time `json:"created_at"`
	Size           int64     `json:"size"`            // size of the database in bytes
	SHA256         string    `json:"sha256"`          // hash of the database, in hex
	Stale          bool      `json:"stale,omitempty"` // the master could not catch up with a leader, so recent edits may be missing
	StateHash      string    `json:"state_hash"`      // the state hash that masters compare, in hex
	backupset.FileCount
}
