package backupset

import (
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Position says whose data a snapshot holds, and up to where.
type Position struct {
	Cluster   string    `json:"cluster"`
	Timeline  uint64    `json:"timeline,string"`
	Rev       crm.Rev   `json:"rev"`
	RaftIndex uint64    `json:"raft_index"`
	Taken     time.Time `json:"taken"`
	State     string    `json:"state"` // what masters compare: SHA-256 over the digests of all territories, in hex
}

// A Manifest describes a backup to those who have no key. It is written last: a backup exists when
// its manifest does.
type Manifest struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	Position
	Node       crm.NodeID `json:"node"` // the master that made it, and whose identity it holds
	Recipients []string   `json:"recipients"`
	Size       int64      `json:"size"`   // of the encrypted archive, in bytes
	SHA256     string     `json:"sha256"` // of the encrypted archive, in hex
}

// A Drill is the record of the last drill that a backup of a cluster has passed.
type Drill struct {
	Backup string    `json:"backup"`
	At     time.Time `json:"at"`
}

// Retention says which backups stay: any that one of its rules wants. Only periods that have a backup
// count, so neither a long outage nor a clock that jumps ahead empties a target. Periods are of UTC.
type Retention struct {
	Last    int `yaml:"last" json:"last"`       // the newest ones; default 4
	Daily   int `yaml:"daily" json:"daily"`     // the newest of each of so many days; default 7
	Weekly  int `yaml:"weekly" json:"weekly"`   // of ISO weeks; default 4
	Monthly int `yaml:"monthly" json:"monthly"` // of months; default 0
}

func (r Retention) String() string {
	return fmt.Sprintf("the last %d, %d daily, %d weekly, %d monthly", r.Last, r.Daily, r.Weekly, r.Monthly)
}

// A Schedule says how backups are made, and how that goes.
type Schedule struct {
	Target       string    `json:"target"`
	EverySeconds float64   `json:"every_seconds"`
	Keep         Retention `json:"keep"`
	Recipients   []string  `json:"recipients"`
	Backups      int       `json:"backups"` // of this cluster in the target
	Oldest       time.Time `json:"oldest,omitzero"`
	Last         Manifest  `json:"last,omitzero"`
	Next         time.Time `json:"next"` // when this master makes one, unless another has by then
	Drill        Drill     `json:"drill,omitzero"`
	Failure      *Failure  `json:"failure,omitempty"` // of this master's last attempt, unless a backup was taken since
}

// A Failure is an attempt that went wrong.
type Failure struct {
	At    time.Time `json:"at"`
	Error string    `json:"error"`
}

// A Result is a backup that is safe in its target.
type Result struct {
	Manifest
	Target  string   `json:"target"`
	Removed []string `json:"removed,omitempty"` // backups that had expired
	Warning string   `json:"warning,omitempty"` // why it was not announced, or expired ones stay
}
