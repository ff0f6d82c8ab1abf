package crm

import "time"

// Level is a consistency level: how up to date the data of a read must be.
type Level string

// The consistency levels.
const (
	Local   Level = "local"   // this node's current state
	Session Level = "session" // at least as new as the session token
	Bounded Level = "bounded" // at most MaxStale behind the master
	Leader  Level = "leader"  // linearizable, through the leader
)

// A Consistency is a Level with its parameters.
type Consistency struct {
	Level    Level
	MaxStale time.Duration // for Bounded
	Session  SessionToken  // for Session
}

// A SessionToken is the position that a reader has reached: everything decided up to Rev in Timeline, plus
// Node's mutations up to Seq.
type SessionToken struct {
	Timeline uint64
	Rev      Rev
	Node     NodeID
	Seq      Seq
}

// Freshness describes how current the data behind a read is.
type Freshness struct {
	SessionToken
	AsOf      time.Time // when Rev was the masters' latest revision, as far as this node knows
	Pending   int       // number of this node's undecided mutations
	Connected bool      // whether the node is in contact with a master; on a master, whether there is a leader
}

// A Change notifies a subscriber that a record on this node has changed.
type Change struct {
	Entity   EntityID
	Record   RecordID
	Rev      Rev // Pending for a local edit that is not decided yet
	Deleted  bool
	MovedOut bool // the record moved out of the territories that this node holds
}
