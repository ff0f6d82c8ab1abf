package blobsync

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// upstream is the key of a replica's only peer.
const upstream crm.NodeID = 0

const (
	// linger is how long a session stays open without requests, because a new one costs a TLS handshake.
	linger = 10 * time.Second
	// The time between pings of a silent session grows from minPingInterval to maxPingInterval.
	minPingInterval = 15 * time.Second
	maxPingInterval = 2 * time.Minute
	// maxDialDelay limits the delay after a session without progress.
	maxDialDelay = 30 * time.Second
	// A session starts with minActive requests in each direction, so that they do not fill a short connection. Each
	// response allows two more, up to maxActive.
	minActive = 4
	maxActive = 128
	// maxActiveBytes is enough requested content to keep a link busy.
	maxActiveBytes = 8 << 20
	// planCost is the pause after planning, for each task. It bounds the processor time that a long queue takes.
	planCost = 10 * time.Microsecond
)

// A link runs tasks at one peer.
type link struct {
	r    *Replicator
	q    *taskQueue
	peer crm.NodeID

	// taskQueue.mu protects the rest.
	lastStream int64
	running    int
	responses  int            // in this session
	parked     map[*task]bool // running, but waiting for something other than this link
	diskFull   [2]backoff     // by direction
}

// run connects whenever there are tasks, until ctx ends. After progress, it returns to the same address at once,
// because that node has the partial uploads.
func (l *link) run(ctx context.Context) {
	var retry backoff
	var addr, lastPeer string
	for resume := false; ctx.Err() == nil; {
		changed := l.q.changed.next()
		var due []*task
		var wakeAt time.Time
		l.q.view(func() {
			peer := l.q.cluster.Peers[l.peer].Addr
			if peer != lastPeer {
				retry, lastPeer = backoff{}, peer
			}
			if !resume {
				addr = peer
			}
			if time.Now().Before(retry.retryAt) {
				wakeAt = retry.retryAt
			} else if addr != "" {
				due, wakeAt = l.planLocked()
			}
		})
		if resume = false; len(due) == 0 {
			l.pause(ctx, changed, wakeAt)
			continue
		}
		progress, err := l.connect(ctx, addr)
		if err == nil || progress {
			retry, resume = backoff{}, err != nil
		} else if ctx.Err() == nil {
			retry.fail(maxDialDelay)
			l.r.traffic.lastError.Store(&err)
			l.r.cfg.Logger.Debug("failed to transfer file content; will retry", "peer", addr, "error", err)
		}
	}
}

func (l *link) pause(ctx context.Context, changed <-chan struct{}, until time.Time) {
	var tasks int
	l.q.view(func() { tasks = len(l.q.all) })
	wait(ctx, nil, time.Now().Add(time.Duration(tasks)*planCost))
	wait(ctx, changed, until)
}

// connect runs one session. The error is nil if it ended because it was not needed any more.
func (l *link) connect(ctx context.Context, addr string) (progress bool, err error) {
	conn, err := l.r.cfg.Dial(ctx, addr)
	if err != nil {
		return false, err
	}
	s := startSession(ctx, conn, &l.r.traffic, nil)
	l.q.view(func() { l.lastStream, l.responses = 0, 0 })
	for startedAt, idleAt := time.Now(), (time.Time{}); s.ctx.Err() == nil; {
		changed := l.q.changed.next()
		var wakeAt, movedAt time.Time
		var busy, replaced bool
		l.q.view(func() {
			wakeAt, movedAt = keepAlive(s, pace{l.q.rate, l.q.cluster.Backlog}, startedAt)
			due, retryAt := l.planLocked()
			for _, t := range due {
				l.startLocked(s, t)
			}
			peer, known := l.q.cluster.Peers[l.peer]
			wakeAt, busy, replaced = earliest(wakeAt, retryAt), l.running > 0, known && peer.Addr != addr || !known && l.peer != upstream
		})
		switch {
		case replaced:
			idleAt = movedAt.Add(linger)
		case busy:
			idleAt = time.Time{}
		case idleAt.IsZero():
			idleAt = time.Now().Add(linger)
		}
		if !idleAt.IsZero() && !time.Now().Before(idleAt) {
			break
		}
		l.pause(s.ctx, changed, earliest(wakeAt, idleAt))
	}
	err = s.close()
	return !s.movedAt.IsZero(), err
}

// keepAlive sends the pace if it has changed or the session has been silent. It returns when to call it again, and
// the time of the last progress, which is at least startedAt.
func keepAlive(s *session, p pace, startedAt time.Time) (next, movedAt time.Time) {
	s.update(func() {
		movedAt = cmp.Or(s.movedAt, startedAt)
		interval := min(max(s.heardAt.Sub(movedAt), minPingInterval), maxPingInterval)
		if p != s.sender.pace || time.Since(s.heardAt) >= interval {
			s.sender.pace, s.pinged, s.heardAt = p, true, time.Now()
			s.sendLocked(frame{kind: framePace, n: p.encode()})
		}
		next = s.heardAt.Add(interval)
	})
	return next, movedAt
}

// planLocked returns the tasks to start now, and when a delayed one is due. A task starts if few active ones rank
// before it, so an urgent one never waits for a slot.
func (l *link) planLocked() (due []*task, retryAt time.Time) {
	if l.q.cluster.Position == (Position{}) {
		return nil, retryAt
	}
	type candidate struct {
		*task
		rank   int
		left   int64
		active bool
	}
	var list []candidate
	now := time.Now()
	for _, t := range l.q.all {
		a := cmp.Or(t.attempts[l.peer], &attempt{})
		c := candidate{t, -int(t.priority), t.left(), a.cancel != nil}
		if t.waiting && t.priority < interactive {
			c.rank += int(interactive) + 1 // probably still missing, so it must not use up a short connection
		}
		switch fullUntil := l.diskFull[t.direction].retryAt; {
		case l.parked[t] || a.stored || t.paused:
		case c.active:
			list = append(list, c)
		case t.direction == down && (t.running() || l.r.inbox.inUse(t.id)):
		case now.Before(a.retryAt):
			retryAt = earliest(retryAt, a.retryAt)
		case now.Before(fullUntil):
			retryAt = earliest(retryAt, fullUntil)
		default:
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.left, b.left)) })
	var ahead [2]Backlog
	for _, c := range list {
		b := &ahead[c.direction]
		hasSlot := b.Files < minActive || b.Files < min(minActive+2*l.responses, maxActive) && b.Bytes < maxActiveBytes
		if hasSlot && !c.active && l.running+len(due) < maxStreams-maxActive { // the server frees its slots later
			due = append(due, c.task)
		}
		b.Files, b.Bytes = b.Files+1, b.Bytes+c.left
	}
	return due, retryAt
}

// startLocked runs a task as a new stream.
func (l *link) startLocked(s *session, t *task) {
	l.lastStream++
	l.running++
	st, a, final := s.open(l.lastStream, t.priority), t.attemptAt(l.peer), t.orphan
	a.stream, a.cancel = st, func() { st.end(nil) }
	req := request{t.id, l.q.cluster.Position, t.priority, t.suspect}
	s.wg.Go(func() {
		err := l.transfer(st, t, req)
		if err == nil {
			s.update(func() { s.movedAt = time.Now() })
		}
		interrupted := err != nil && s.ctx.Err() != nil && crm.CodeOf(err) != crm.CodeCorrupt
		l.q.change(func() {
			a.stream, a.cancel = nil, nil
			l.running--
			l.responses++
			delete(l.parked, t)
			if !interrupted && l.q.all[t.taskKey] == t {
				l.recordLocked(t, a, err, final)
			}
		})
	})
}

// recordLocked records the result of an attempt. final says that the task was an orphan when the attempt started.
func (l *link) recordLocked(t *task, a *attempt, err error, final bool) {
	switch code := crm.CodeOf(err); {
	case err == nil:
		a.stored = t.direction == up
		l.diskFull[t.direction] = backoff{}
		l.q.reviewLocked(t)
	case code == errRefused.Code && t.direction == up && (final && t.orphan || !t.required):
		l.q.finishUploadLocked(t, errRefused)
	case code == errRefused.Code && t.direction == up:
		t.waiting, a.delay = true, max(4*a.delay, time.Second)
		a.fail(maxRefusedDelay)
	case code == errRefused.Code || code == crm.CodeFileUnavailable:
		t.waiting = true
		a.fail(maxRetryDelay)
	case code == crm.CodeStale:
		a.fail(maxDialDelay)
	default:
		t.suspect = t.suspect || code == crm.CodeCorrupt
		if a.fail(maxRetryDelay); code == crm.CodeDiskFull {
			l.diskFull[t.direction].fail(time.Minute)
		}
		l.r.traffic.lastError.Store(&err)
		l.r.cfg.Logger.Warn("failed to transfer file content; will retry", "blob", t.id, "error", err)
	}
	if t.unreferenced && l.q.all[t.taskKey] != t {
		notify(l.r.tracker.sweepNeeded)
	}
}
