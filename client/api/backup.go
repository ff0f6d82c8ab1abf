package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A BackupInfo is the trailer of a backup file: what the database before it holds.
//
//	backup file   database <size> ‖ JSON of BackupInfo <n> ‖ crc32c of the JSON <4> ‖ n <4> ‖ "TPBACKUP" <8>
//
// The database is a base file as a read transaction of a master saw it, so the
// file can be opened as one. Numbers are big-endian.
type BackupInfo struct {
	Format    int       `json:"format"`
	Cluster   string    `json:"cluster"`
	Timeline  uint64    `json:"timeline,string"`
	Rev       crm.Rev   `json:"rev"` // everything decided up to here is in it
	RaftIndex uint64    `json:"raft_index"`
	RaftTerm  uint64    `json:"raft_term"`
	Level     uint16    `json:"level"` // that the log had activated
	Taken     time.Time `json:"taken"`
	Size      int64     `json:"size"`   // bytes of the database
	SHA256    string    `json:"sha256"` // of the database, in hex
	State     string    `json:"state"`  // accumulator of the masters' comparison, in hex
}
