package concurrency

import (
	"testing"
	"testing/synctest"
)

func TestSemaphore_IsBoundedAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Semaphore{Size: 16}
		var held []*Slot
		for range s.Size {
			held = append(held, s.Acquire())
			<-held[len(held)-1].Granted()
		}
		first, canceled, second := s.Acquire(), s.Acquire(), s.Acquire()
		isGranted := func(t *Slot) bool {
			select {
			case <-t.Granted():
				return true
			default:
				return false
			}
		}
		s.Release(canceled)
		if isGranted(first) || isGranted(second) {
			t.Error("more slots were granted than exist")
		}
		s.Release(held[0])
		s.Release(held[0])
		if !isGranted(first) || isGranted(second) {
			t.Error("a released slot was not granted to exactly the first waiter")
		}
		s.Release(held[1])
		if !isGranted(second) || isGranted(canceled) {
			t.Error("a canceled request was granted a slot")
		}
		for _, t := range append(held, first, second) {
			s.Release(t)
		}
		if s.inUse != 0 || len(s.waiting) != 0 {
			t.Errorf("got %d slots in use and %d waiters, want none", s.inUse, len(s.waiting))
		}
	})
}
