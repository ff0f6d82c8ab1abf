package syncserver

import (
	"testing"
	"testing/synctest"
)

func TestSlots_AreBoundedAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s slots
		var held []*slot
		for range maxCatchUps {
			held = append(held, s.acquire())
			<-held[len(held)-1].granted
		}
		first, canceled, second := s.acquire(), s.acquire(), s.acquire()
		isGranted := func(t *slot) bool {
			select {
			case <-t.granted:
				return true
			default:
				return false
			}
		}
		s.release(canceled)
		if isGranted(first) || isGranted(second) {
			t.Error("more slots were granted than exist")
		}
		s.release(held[0])
		s.release(held[0])
		if !isGranted(first) || isGranted(second) {
			t.Error("a released slot was not granted to exactly the first waiter")
		}
		s.release(held[1])
		if !isGranted(second) || isGranted(canceled) {
			t.Error("a canceled request was granted a slot")
		}
		for _, t := range append(held, first, second) {
			s.release(t)
		}
		if s.inUse != 0 || len(s.waiting) != 0 {
			t.Errorf("got %d slots in use and %d waiters, want none", s.inUse, len(s.waiting))
		}
	})
}
