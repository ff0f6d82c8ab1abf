package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestScheduler_OrdersByTimeThenInsertion(t *testing.T) {
	var a scheduler
	var got []string
	record := func(s string) func() { return func() { got = append(got, fmt.Sprintf("%v %s", a.now, s)) } }
	a.At(2*time.Second, record("c"))
	a.At(time.Second, func() {
		record("a")()
		a.After(0, record("b"))
		a.At(0, record("late"))
	})
	a.At(2*time.Second, record("d"))
	a.At(5*time.Second, record("never"))
	for a.RunNext(3 * time.Second) {
	}
	want := []string{"1s a", "1s b", "1s late", "2s c", "2s d"}
	if !slices.Equal(got, want) || a.now != 3*time.Second {
		t.Errorf("got %q at %v, want %q at 3s", got, a.now, want)
	}
}

func TestRNGSet_ConcernsAreIndependent(t *testing.T) {
	a, b := newRNGSet(7), newRNGSet(7)
	b.For("other").Uint64()
	b.For("line r1 m1").Uint64()
	if x, y := a.For("line m1 r1").Uint64(), b.For("line m1 r1").Uint64(); x != y {
		t.Errorf("a draw elsewhere changed %d to %d", x, y)
	}
	if x, y := newRNGSet(7).For("disk").Uint64(), newRNGSet(8).For("disk").Uint64(); x == y {
		t.Error("different seeds gave the same value")
	}
	if x, y := newRNGSet(7).For("disk").Uint64(), newRNGSet(7).For("net").Uint64(); x == y {
		t.Error("different concerns gave the same value")
	}
}

func TestTrace_HashDependsOnOrder(t *testing.T) {
	a, b := newTrace(nil), newTrace(nil)
	a.Addf(1, "m1", "x %d", 1)
	a.Addf(2, "m1", "y")
	b.Addf(2, "m1", "y")
	b.Addf(1, "m1", "x %d", 1)
	if a.Hash() == b.Hash() || a.Events != 2 {
		t.Errorf("hash %s of %d events does not depend on their order", a.Hash(), a.Events)
	}
}
