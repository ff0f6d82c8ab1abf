package replica

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A position is the replication position of the journal and the base.
type position struct {
	timeline   uint64
	rev        crm.Rev   // the cursor
	decidedSeq crm.Seq   // highest decided local Seq
	lastSeq    crm.Seq   // newest local Seq
	stagedRev  crm.Rev   // revision up to which the current catch-up is staged
	targetRev  crm.Rev   // revision at which the catch-up ends; 0 if there is none
	readPoint  readPoint // what readers see during a timeline switch; zero otherwise
}

// A readPoint identifies the state that readers see.
type readPoint struct {
	timeline uint64
	rev      crm.Rev
}

// isSwitching reports whether the base is switching to another timeline.
func (p position) isSwitching() bool { return p.readPoint != (readPoint{}) }

// hasStaged reports whether parts of a catch-up are staged.
func (p position) hasStaged() bool { return p.targetRev > 0 }

// visiblePoint returns the state that readers see.
func (p position) visiblePoint() readPoint {
	if p.isSwitching() {
		return p.readPoint
	}
	return readPoint{p.timeline, p.rev}
}

func readPosition(tx *store.Tx) (p position, err error) {
	if p.timeline, err = tx.Timeline(); err != nil {
		return p, err
	}
	if p.rev, err = tx.Rev(); err != nil {
		return p, err
	}
	decided, err := getNumber(tx, metaDecided)
	if err != nil {
		return p, err
	}
	p.decidedSeq = crm.Seq(decided)
	staged, err := readCheckpoint(tx)
	if err != nil {
		return p, err
	}
	p.stagedRev, p.targetRev = staged.Upto.Rev, staged.AsOf
	next, switching, err := nextLineage(tx)
	if err != nil || !switching {
		return p, err
	}
	return p, p.setSwitching(tx, next)
}

// setSwitching adjusts p for a base that is switching to lineage l. Readers keep the old timeline and
// revision, while the cursor moves back to the fork, in the new timeline.
func (p *position) setSwitching(tx *store.Tx, l crm.Lineage) error {
	own, err := tx.Lineage()
	p.readPoint = readPoint{p.timeline, p.rev}
	p.timeline, p.rev = l.Timeline, min(p.rev, own.LastCommonRev(l))
	return err
}
