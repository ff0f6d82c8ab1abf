package backupset

import (
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Position identifies the cluster and the point in its history that a snapshot captures.
type Position struct {
	Cluster   string    `json:"cluster"`
	Timeline  uint64    `json:"timeline,string"`
	Rev       crm.Rev   `json:"rev"`
	RaftIndex uint64    `json:"raft_index"`
	CreatedAt time.Time `json:"created_at"`
	Stale     bool      `json:"stale,omitempty"` // the master could not catch up with a leader, so recent edits may be missing
	StateHash string    `json:"state_hash"`      // SHA-256 over the digests of all territories, in hex
}

// A Manifest describes a backup and can be read without a key. It is written last, so a backup exists only
// once its manifest does.
type Manifest struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	Position
	Node       crm.NodeID `json:"node"` // the master that made the backup and whose identity it contains
	Recipients []string   `json:"recipients"`
	Size       int64      `json:"size"`   // of the encrypted archive, in bytes
	SHA256     string     `json:"sha256"` // of the encrypted archive, in hex
	FileCount
	IndexSHA256 string `json:"index_sha256,omitempty"` // of the list of its files, in hex; "" if it needs none
}

// A FileCount describes the file content in a snapshot or backup.
type FileCount struct {
	Files        int   `json:"files"`
	FileBytes    int64 `json:"file_bytes"`
	MissingFiles int   `json:"missing_files"` // not included, because no master had the content; usually it was still uploading
}

// A Drill records the cluster's last successful restore drill.
type Drill struct {
	Backup string    `json:"backup"`
	At     time.Time `json:"at"`
}

// Retention selects the backups to keep: those that match any rule. Only days, weeks and months that
// contain a backup are counted, so neither a long outage nor a forward clock jump can expire all backups.
// Periods are in UTC.
type Retention struct {
	Last    int `yaml:"last" json:"last"`       // number of most recent backups, and of most recent scheduled ones, to keep
	Daily   int `yaml:"daily" json:"daily"`     // number of days for which the latest backup is kept
	Weekly  int `yaml:"weekly" json:"weekly"`   // number of ISO weeks for which the latest backup is kept
	Monthly int `yaml:"monthly" json:"monthly"` // number of months for which the latest backup is kept
}

func (r Retention) String() string {
	return fmt.Sprintf("the last %d, %d daily, %d weekly, %d monthly", r.Last, r.Daily, r.Weekly, r.Monthly)
}

// A Schedule is the configuration and status of scheduled backups.
type Schedule struct {
	Target       string    `json:"target"`
	EverySeconds float64   `json:"every_seconds"`
	Keep         Retention `json:"keep"`
	Recipients   []string  `json:"recipients"`
	Backups      int       `json:"backups"` // number of this cluster's backups in the target
	Oldest       time.Time `json:"oldest,omitzero"`
	Last         Manifest  `json:"last,omitzero"`
	Next         time.Time `json:"next"` // when this master takes the next backup, unless another does first
	Drill        Drill     `json:"drill,omitzero"`
	Failure      *Failure  `json:"failure,omitempty"` // this master's last failed attempt, unless a backup was taken since

	Items []Manifest `json:"items,omitempty"` // the backups that Backups counts, newest first
}

// A Failure is a failed backup attempt.
type Failure struct {
	At    time.Time `json:"at"`
	Error string    `json:"error"`
}

// A Result describes a backup that was stored successfully.
type Result struct {
	Manifest
	Target  string   `json:"target"`
	Removed []string `json:"removed,omitempty"` // expired backups that were deleted
	Warning string   `json:"warning,omitempty"` // why announcing the backup or deleting expired ones failed
}
