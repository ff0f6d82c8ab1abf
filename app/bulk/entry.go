package bulk

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// A jobEntry is a job with its internal state.
type jobEntry struct {
	api.Job
	checkpoint
	replication
	upload          blob.ID // zero for a mass update, and once the import has finished
	running         bool
	idempotencyKeys []usedKey
	plan            *importPlan             // nil if the upload must be planned again
	cancel          context.CancelCauseFunc // nil unless the job is running and can be interrupted

	inBatch      bool        // the run may have made edits that it has not counted yet
	cancelTimer  *time.Timer // not nil if a cancel waits for the end of the batch
	submittedSeq crm.Seq     // the run's newest edit, which the node may not have applied yet
}

// A checkpoint is a job's progress. It refers only to durable data.
type checkpoint struct {
	SetupDone bool    `json:"setup_done,omitempty"`
	StepEnds  []int64 `json:"step_ends,omitempty"` // for each finished step, the length of failed.csv at its end

	Offset          int64      `json:"offset"`        // how far the first pass has processed the current step; see importer.Run.From
	FailedRowsBytes int64      `json:"failed_bytes"`  // length of failed.csv
	EditLogBytes    int64      `json:"edits_bytes"`   // length of the edit log
	Windows         seqWindows `json:"windows"`       // the sequence number ranges that identify this job's edits
	UndoneBlocks    int        `json:"undone_blocks"` // blocks of the edit log that an undo has reverted

	TentativeResultsBytes int64   `json:"pending_bytes"` // length of the file "pending"
	RetryOffset           int64   `json:"retried"`       // like Offset, but for the second pass
	AwaitedSeq            crm.Seq `json:"awaits"`        // the node's newest mutation when the job last ran; a pending job waits for its outcome

	// What the batch after Offset stored before it failed. The job's counts include it until the batch is done.
	FailedBatch api.JobCounts `json:"failed_batch,omitzero"`

	// The node's position at the end of the last run.
	EndTimeline uint64  `json:"end_timeline"`
	EndRev      crm.Rev `json:"end_rev"`

	Attempts       []api.JobAttempt `json:"attempts,omitempty"`
	FailedAttempts int              `json:"failed_attempts,omitempty"` // since the job was queued or last made progress
}

// step returns the index of the current step.
func (c *checkpoint) step() int { return len(c.StepEnds) }

// A seqWindow is the range of sequence numbers that a node assigned while a job ran. Edits in the range by
// the job's actor belong to the job.
type seqWindow struct {
	Node  crm.NodeID `json:"node"`
	Actor string     `json:"actor"`
	First crm.Seq    `json:"first"`
	Last  crm.Seq    `json:"last"` // 0 while the window is open
	Rev   crm.Rev    `json:"rev"`  // the node's revision when the window was opened
	Undo  bool       `json:"undo,omitempty"`
	// LastRev closes the window instead of Last if another master took over the job.
	LastRev crm.Rev `json:"last_rev,omitempty"`
}

func (win seqWindow) isOpen() bool { return win.Last == 0 && win.LastRev == 0 }

func (win seqWindow) contains(s crm.Stamp) bool {
	beforeEnd := (win.Last == 0 || s.Seq <= win.Last) && (win.LastRev == 0 || s.Rev <= win.LastRev)
	return s.Node == win.Node && s.Actor == win.Actor && s.Seq >= win.First && beforeEnd
}

type seqWindows []seqWindow

func (ws seqWindows) contains(s crm.Stamp) bool {
	return slices.ContainsFunc(ws, func(win seqWindow) bool { return win.contains(s) })
}
