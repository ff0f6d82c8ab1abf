package sim

import (
	"iter"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A History is the chronological record of one run. The invariants depend on nothing else.
type History struct {
	Edits              []*Edit              // indexed by ID-1: Edits[0] is edit 1
	Timelines          []*Timeline          // in the order in which they began
	Entries            []Entry              // the log at the end of the run
	ApplyResults       []ApplyResult        // each master's result for each entry
	StateHashes        []StateHash          // state hashes of masters
	Positions          []Position           // every change of a replica's position
	Openings           []Opening            // every start of a replica
	CatchUps           []InterruptedCatchUp // sessions that ended between the parts of a catch-up
	Reads              []Read               // reads at replicas
	Heads              []Head               // every commit at a master
	Trims              []Trim               // trims, with what replicas still needed
	Snapshots          []*Snapshot          // snapshots of node contents
	ReportedOutcomes   []ReportedOutcome    // final outcomes reported to authors
	Refusals           []Refusal            // nodes that were fenced, frozen or removed
	Corruptions        []*Corruption        // injected into replica bases
	JournalCorruptions []*JournalCorruption // injected into replica journals
	Alarms             []*Alarm             // raised by replicas
	RepairRequests     []RepairRequest      // sent by replicas
	Purges             []Purge              // results of searching a replica's files after a purge was acknowledged
	Nodes              map[crm.NodeID]Site  // name, site and role of every node

	CopiedAt map[DiskID]time.Duration // when the files of a cloned or rolled-back disk were copied

	FaultsClearedAt time.Duration // when the last fault was cleared
	ConvergedAt     time.Duration // when all nodes had converged after that; 0 if never
	PeakUsage       PeakUsage

	Divergence string // what still differs if ConvergedAt is 0
	Tally      *Tally // set by Violations

	finalSchema *crm.Schema // cached by schema
}

// A Site holds a node's name, site and role.
type Site struct {
	Name string // node name, such as r1
	Site string // name of its site record
	Role string // master or replica
}

// An Entry is a log entry.
type Entry struct {
	Index, Term uint64
	Bytes       []byte
}

// An ApplyResult pairs a master's result for a log entry with the result that the model expects.
type ApplyResult struct {
	At       time.Duration
	Master   crm.NodeID
	Index    uint64
	Got      []PushResult
	Want     []PushResult
	GotCode  crm.Code // set if the whole entry was refused
	WantCode crm.Code
}

// A StateHash is the hash of a master's state after it has applied the entry at Index.
type StateHash struct {
	Master   crm.NodeID
	Timeline uint64
	Index    uint64
	Sum      [32]byte
}

// A Position is a replica's replication progress and its digests.
type Position struct {
	At                time.Duration
	Disk              DiskID
	BaseEmptied       bool    // the base was emptied for a re-bootstrap since the previous position
	Timeline          uint64  // as seen by readers
	Rev               crm.Rev // as seen by readers
	SwitchingTimeline bool    // the base is switching timelines; the fields below refer to the new one
	CommittedSeq      crm.Seq // the node's mutations are committed up to this sequence number
	CommittedEdit     EditID  // this disk's own edit with that number; 0 if there is none
	LastSeq           crm.Seq
	Corrupt           bool                             // the base is known to be corrupt
	Digests           map[crm.TerritoryID]store.Digest // by granted territory; nil if not read
}

// An Opening is the state of a replica's journal at the end of Open.
type Opening struct {
	Index        int // in History.Openings
	At           time.Duration
	Disk         DiskID
	JournalEdits map[EditID]bool // the edits in the outbox or the tail
	CommittedSeq crm.Seq
	StopReason   string // why the previous process ended
}

// A Read is a read at some consistency level, successful or not.
type Read struct {
	At              time.Duration
	Disk            DiskID
	Consistency     crm.Consistency
	Freshness       crm.Freshness
	Code            crm.Code // why it failed; if set, the results are unset
	MinRev          crm.Rev  // for a leader read, the latest revision that any client had seen when it started
	LowestMasterRev crm.Rev  // for a bounded read, the lowest revision of any master MaxStale before the read
	ClockChanged    bool     // the node's clock changed recently, so the node cannot measure staleness
	Corrupt         bool     // the base is known to lack a record
	RenumberedSeq   crm.Seq  // for a session read, the token's sequence number after renumbering

	Listed  []crm.RecordID // accounts from a list sorted by name
	Scanned []crm.RecordID // accounts from a scan by ID
}

// A Head is a master's latest revision from a given time on.
type Head struct {
	At       time.Duration
	Master   crm.NodeID
	Timeline uint64
	Rev      crm.Rev
}

// A Trim is a log entry that drops tombstones and move-out markers up to Rev. Needs holds, for each active
// replica, the revision above which it still needed them.
type Trim struct {
	At    time.Duration
	Rev   crm.Rev
	Needs map[crm.NodeID]crm.Rev

	CopiesNeed map[crm.NodeID]crm.Rev // the same for rolled-back, cloned and refused disks
}

// A Snapshot is the contents of a node at one point in time.
type Snapshot struct {
	At         time.Duration
	Disk       DiskID
	Final      bool // taken after the run converged
	Role       string
	Timeline   uint64
	Lineage    crm.Lineage
	Rev        crm.Rev
	Base       []*crm.Record   // live records, sorted by entity and ID
	Tombstones []*crm.Record   // sorted by entity and ID
	Pending    []*crm.Mutation // by Seq
	Overlay    []*crm.Record   // overlay records, as readers see them
	Findings   []string        // from the node's integrity check

	BaseCorrupt, JournalCorrupt bool  // the file has unrepaired corruption
	BaseErr, JournalErr         error // why the file could not be read
}

// Records yields the live records of the base.
func (s *Snapshot) Records() iter.Seq[*crm.Record] {
	return func(yield func(*crm.Record) bool) {
		for _, r := range s.Base {
			if !yield(r) {
				return
			}
		}
	}
}

// A ReportedOutcome is the outcome that an edit's node reports at the end of the run.
type ReportedOutcome struct {
	Edit    EditID
	Disk    DiskID
	Seq     crm.Seq // its final sequence number
	Decided bool
	Outcome crm.Outcome
}

// A Refusal records that the masters refused a node, or that the node stopped itself.
type Refusal struct {
	At       time.Duration
	Disk     DiskID
	Code     crm.Code      // fenced, frozen, node_removed
	LiftedAt time.Duration // when an administrator thawed the disk or a restore erased the refusal; 0 if never
}

// A Purge is the result of searching a node's files for values that it must not hold, after its purge
// receipt was committed.
type Purge struct {
	At          time.Duration
	Disk        DiskID
	Found       []EditID            // edits whose canaries were found in the files
	FilesByEdit map[EditID][]string // the files that contain each canary
	Allowed     map[EditID]bool     // edits that concern a record that the node holds
}

// PeakUsage is the peak resource usage of a run.
type PeakUsage struct {
	Frames int   // frames in flight or buffered at once
	Bytes  int64 // size of one node's files
	Outbox int   // entries in one node's outbox
}

// Edit returns the edit with the ID, or nil if there is none.
func (h *History) Edit(id EditID) *Edit {
	if id < 1 || int(id) > len(h.Edits) {
		return nil
	}
	return h.Edits[id-1]
}

// Timeline returns the timeline with the ID, or nil.
func (h *History) Timeline(id uint64) *Timeline {
	for _, t := range h.Timelines {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// TimelineAt returns the timeline in which rev was committed: the timeline with the given ID, or one of
// its ancestors.
func (h *History) TimelineAt(id uint64, rev crm.Rev) *Timeline {
	for i, t := range h.Timelines {
		if t.ID != id {
			continue
		}
		for ; i > 0 && rev < h.Timelines[i].StartRev; i-- {
		}
		return h.Timelines[i]
	}
	return nil
}

// NewestTimeline returns the timeline that the run ended in.
func (h *History) NewestTimeline() *Timeline { return h.Timelines[len(h.Timelines)-1] }

// survivingTimelines yields each timeline with its last revision that was not lost in a restore.
func (h *History) survivingTimelines() iter.Seq2[*Timeline, crm.Rev] {
	return func(yield func(*Timeline, crm.Rev) bool) {
		for i, t := range h.Timelines {
			last := t.Head()
			if i+1 < len(h.Timelines) {
				last = h.Timelines[i+1].StartRev
			}
			if !yield(t, last) {
				return
			}
		}
	}
}

// SurvivingDecision returns the decision on an edit, ignoring decisions that were lost in a restore. It
// returns nil if there is none.
func (h *History) SurvivingDecision(e EditID) *Decision {
	for t, last := range h.survivingTimelines() {
		if d := t.DecisionFor(e); d != nil && d.Rev <= last {
			return d
		}
	}
	return nil
}

// acked yields the acknowledged edits.
func (h *History) acked() iter.Seq[*Edit] {
	return func(yield func(*Edit) bool) {
		for _, e := range h.Edits {
			if e != nil && e.Acked && !yield(e) {
				return
			}
		}
	}
}
