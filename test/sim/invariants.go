package sim

import (
	"fmt"
	"time"
)

// An Invariant is a property that every history must have, regardless of faults.
type Invariant struct {
	Name        string // for example, I01
	Description string
	Check       func(*History) error // returns nil if the invariant holds

	// CheckLatest checks only the latest event of kind On, and is cheap enough to run after each such event.
	// It is nil if the invariant needs the whole history.
	CheckLatest func(*History) error
	On          eventKind
}

// An eventKind is a kind of entry in a History.
type eventKind string

const (
	onOpening  eventKind = "opening"
	onDecision eventKind = "decision"
	onPosition eventKind = "position"
	onRead     eventKind = "read"
	onApply    eventKind = "ruling"
	onPurge    eventKind = "purge"
	onTrim     eventKind = "trim"
)

// Invariants lists the replication invariants in numerical order.
var Invariants = []Invariant{
	{"I01", "an acknowledged edit survives any crash at any point", ackedSurvives, ackedSurvivesLast, onOpening},
	{"I02", "each edit takes effect exactly once", takesEffectOnce, nil, ""},
	{"I03", "a node's edits take effect in the order of their numbers, without a gap", keepsOrder, keepsOrderLast, onDecision},
	{"I04", "each acknowledged edit has one outcome, which its author sees", hasOutcome, nil, ""},
	{"I05", "a base holds exactly the committed records of the granted territories at its cursor", isPrefix, isPrefixLast, onPosition},
	{"I06", "readers see the base with the pending edits applied", overlayMatches, nil, ""},
	{"I07", "within a timeline the cursor and the committed sequence number never decrease", neverGoesBack, neverGoesBackLast, onPosition},
	{"I08", "a session sees what it has seen and written; a bounded read is no staler than its bound", readsAreFresh, readsAreFreshLast, onRead},
	{"I09", "a leader read sees everything that any client saw before it", isLinearizable, isLinearizableLast, onRead},
	{"I10", "masters are equal at equal indices, and decide as the model does", mastersEqual, mastersEqualLast, onApply},
	{"I11", "digests, index rows and checksums match the records", integrityHolds, nil, ""},
	{"I12", "an edit whose author saw the current value wins, regardless of clocks", causalEditWins, nil, ""},
	{"I13", "a value overwritten without being seen is kept as a conflict", losingValuesKept, nil, ""},
	{"I14", "a deleted record comes back only by a restore", deletedStayDeleted, nil, ""},
	{"I15", "document numbers are unique and a site's series has no gap", numbersGapless, nil, ""},
	{"I16", "an edit takes effect only if its guards held when it was decided", guardsHeld, nil, ""},
	{"I17", "after a purge is confirmed, no purged data remains in the files", purgedDataGone, purgedDataGoneLast, onPurge},
	{"I18", "a node that holds both territories always sees a moving record exactly once", seenOnce, seenOnceLast, onRead},
	{"I19", "a node cannot commit edits in another node's name", noImpersonation, nil, ""},
	{"I20", "no edit of a copied or rolled-back disk is dropped as a duplicate of another", noEditDroppedAsDuplicate, nil, ""},
	{"I21", "nothing is trimmed that an active replica needs", trimIsSafe, trimIsSafeLast, onTrim},
	{"I22", "a rejected edit does not block later edits", rejectionDoesNotBlock, nil, ""},
	{"I23", "no edit is lost in a re-bootstrap or a schema change", outboxKept, nil, ""},
	{"I24", "an edit changes only what it names", otherFieldsKept, nil, ""},
	{"I25", "after the faults all nodes converge within the time and resource bounds", converges, nil, ""},
	{"I26", "branch edits lost in a restore of the masters are recommitted exactly once", recommittedAfterRestore, nil, ""},
	{"I27", "an acknowledged fact is visible, was superseded by an edit that had seen it, or is named by a review item", factsKept, nil, ""},
	{"I28", "records that contradict each other are named by a review item", collisionsReported, nil, ""},
	{"I29", "an issued document never changes", issuedUnchanged, nil, ""},
	{"I30", "an undo takes effect once", undoneOnce, nil, ""},
}

// Violations returns an error for each invariant that the history violates. It sets h.Tally.
func Violations(h *History) []error {
	var out []error
	h.Tally = newTally()
	for _, i := range Invariants {
		h.Tally.invariant = i.Name
		if err := i.Check(h); err != nil {
			out = append(out, fmt.Errorf("%s, %s: %w", i.Name, i.Description, err))
		}
	}
	return out
}

// checkLatest returns the first violation caused by the latest event of kind k.
func checkLatest(h *History, k eventKind) error {
	for _, i := range Invariants {
		if i.CheckLatest == nil || i.On != k {
			continue
		}
		if err := i.CheckLatest(h); err != nil {
			return fmt.Errorf("%s, %s: %w", i.Name, i.Description, err)
		}
	}
	return nil
}

// checkLast calls check with the last element, if there is one.
func checkLast[T any](list []T, check func(T) error) error {
	if len(list) == 0 {
		return nil
	}
	return check(list[len(list)-1])
}

// checkEach counts and checks each element, and returns the first error.
func checkEach[T any](h *History, list []T, check func(T) error) error {
	for _, x := range list {
		h.countCase()
		if err := check(x); err != nil {
			return err
		}
	}
	return nil
}

// formatTime formats a virtual time for messages.
func formatTime(at time.Duration) string { return fmt.Sprintf("at %.3fs", at.Seconds()) }
