package e2e

import (
	"context"
	"sync"
)

// A Pacer keeps edits and kills in step. It allows a fixed number of edits per kill, so that every kill
// happens under load and kills continue for as long as the load does.
type Pacer struct {
	editsPerKill int
	totalKills   int

	editTokens chan struct{} // one token per permitted edit; closed after the last
	dueKills   chan struct{} // one token per kill that is due; closed after the last

	mu             sync.Mutex // protects the fields below, and serializes channel sends and closes
	releasedRounds int        // rounds of editsPerKill edit tokens released so far
	acked          int        // acknowledged edits
	completedKills int        // kills from which the node has recovered
}

// maxKillsAhead limits how far the edits may run ahead, measured in kills. It must exceed the number of
// concurrent kills.
const maxKillsAhead = 16

// NewPacer returns a pacer for the given number of kills and at least the given number of edits.
func NewPacer(kills, edits int) *Pacer {
	p := &Pacer{editsPerKill: (edits + kills - 1) / kills, totalKills: kills}
	p.editTokens = make(chan struct{}, p.editsPerKill*kills)
	p.dueKills = make(chan struct{}, kills)
	p.releaseEdits()
	return p
}

// releaseEdits releases edit tokens, up to maxKillsAhead kills in advance. The caller must hold mu or have
// exclusive access to p.
func (p *Pacer) releaseEdits() {
	for ; p.releasedRounds < min(p.completedKills+maxKillsAhead, p.totalKills); p.releasedRounds++ {
		for range p.editsPerKill {
			p.editTokens <- struct{}{}
		}
		if p.releasedRounds+1 == p.totalKills {
			close(p.editTokens)
		}
	}
}

// TakeEdit waits until an edit may be made. It returns false if there is none
// left or ctx has ended.
func (p *Pacer) TakeEdit(ctx context.Context) bool { return take(ctx, p.editTokens) }

// TakeKill waits until a kill is due. It returns false if there is none left or
// ctx has ended.
func (p *Pacer) TakeKill(ctx context.Context) bool { return take(ctx, p.dueKills) }

func take(ctx context.Context, tokens <-chan struct{}) bool {
	select {
	case _, ok := <-tokens:
		return ok
	case <-ctx.Done():
		return false
	}
}

// RecordAck counts an acknowledged edit. After every editsPerKill edits, a kill becomes due.
func (p *Pacer) RecordAck() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acked++
	if p.acked%p.editsPerKill == 0 {
		p.dueKills <- struct{}{}
	}
	if p.acked == p.editsPerKill*p.totalKills {
		close(p.dueKills)
	}
}

// RecordKill counts a kill from which the node has recovered, and returns the total.
func (p *Pacer) RecordKill() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.completedKills++
	p.releaseEdits()
	return p.completedKills
}

// AckedEdits returns how many edits were acknowledged.
func (p *Pacer) AckedEdits() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acked
}
