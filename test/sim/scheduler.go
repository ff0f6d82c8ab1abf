package sim

import (
	"container/heap"
	"time"
)

// A scheduler runs events in order of virtual time, then in order of insertion. Virtual time counts from
// the start of the run.
type scheduler struct {
	now             time.Duration
	queue           eventHeap
	lastEventNumber uint64
}

// An event is a function scheduled for a point in virtual time.
type event struct {
	at     time.Duration
	number uint64
	do     func()
}

// At schedules do for the given time, or for now if that time has passed.
func (s *scheduler) At(at time.Duration, do func()) {
	s.lastEventNumber++
	heap.Push(&s.queue, event{max(at, s.now), s.lastEventNumber, do})
}

// After schedules do to run after d.
func (s *scheduler) After(d time.Duration, do func()) { s.At(s.now+d, do) }

// RunNext runs the next event due no later than until, and reports whether there was one. If not, it
// advances the clock to until.
func (s *scheduler) RunNext(until time.Duration) bool {
	if len(s.queue) == 0 || s.queue[0].at > until {
		s.now = max(s.now, until)
		return false
	}
	e := heap.Pop(&s.queue).(event)
	s.now = e.at
	e.do()
	return true
}

// eventHeap implements heap.Interface.
type eventHeap []event

func (q eventHeap) Len() int { return len(q) }
func (q eventHeap) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].number < q[j].number
}
func (q eventHeap) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *eventHeap) Push(x any)   { *q = append(*q, x.(event)) }
func (q *eventHeap) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return e
}
