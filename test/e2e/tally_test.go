package e2e

import (
	"slices"
	"strings"
	"testing"
)

// statesAfter returns the contact states that result from applying the edits in order.
func statesAfter(worker string, contacts int, edits ...int64) []ContactState {
	t := NewTally(worker, contacts)
	out := make([]ContactState, contacts)
	for _, n := range edits {
		i := t.ContactIndex(n)
		out[i] = ContactState{out[i].Sum + Weight(worker, n), n}
	}
	return out
}

func editsUpTo(n int64) (edits []int64) {
	for i := int64(1); i <= n; i++ {
		edits = append(edits, i)
	}
	return edits
}

// TestTally checks that two numbers per contact are enough to detect lost, duplicated and reordered edits.
func TestTally(t *testing.T) {
	const done, contacts = 60, 3
	all := editsUpTo(done)
	without := func(lost ...int64) []int64 {
		return slices.DeleteFunc(slices.Clone(all), func(n int64) bool { return slices.Contains(lost, n) })
	}
	for _, c := range []struct {
		name  string
		edits []int64
		want  string // substring of the mismatch; "" if none is expected
	}{
		{"every edit once", all, ""},
		{"one lost", without(17), "edit 17 is lost"},
		{"the first lost", without(1), "edit 1 is lost"},
		{"one duplicated", slices.Insert(slices.Clone(all), 17, 17), "edit 17 is duplicated"},
		{"the last duplicated", append(slices.Clone(all), 60), "edit 60 is duplicated"},
		{"last edit of one contact lost", without(58), "edit 58 is lost"},
		{"the last five lost", without(56, 57, 58, 59, 60), "edits 57 to 60 are lost"},
		{"one lost and one duplicated", slices.Insert(without(5), 20, 17), "several edits"},
		{"two lost, two duplicated", slices.Insert(without(5, 8), 20, 17, 14), "several edits"},
		{"edit applied before it was made", editsUpTo(done + 1), "edit 61 was applied but never made"},
		{"two in the wrong order", slices.Concat(without(57, 60), []int64{60, 57}), "out of order"},
		{"all lost", nil, "edits 1 to 58 are lost"},
	} {
		t.Run(c.name, func(t *testing.T) {
			tally := NewTally("worker", contacts)
			for range done {
				tally.Advance()
			}
			got := strings.Join(tally.Check(statesAfter("worker", contacts, c.edits...)), "\n")
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestTally_LostResponse checks that the contact states reveal whether an unacknowledged edit was applied.
func TestTally_LostResponse(t *testing.T) {
	tally := NewTally("worker", 2)
	for range 10 {
		tally.Advance()
	}
	if tally.IncludesNext(statesAfter("worker", 2, editsUpTo(10)...)) {
		t.Error("edit 11 was detected although it was not applied")
	}
	if !tally.IncludesNext(statesAfter("worker", 2, editsUpTo(11)...)) {
		t.Error("edit 11 was applied but not detected")
	}
	tally.Advance()
	if violations := tally.Check(statesAfter("worker", 2, editsUpTo(11)...)); len(violations) > 0 {
		t.Error(violations)
	}
}

// TestTally_Weights checks that weights are in range and unique across many edits and workers.
func TestTally_Weights(t *testing.T) {
	seen := map[int64]bool{}
	for _, worker := range []string{"a", "b"} {
		for n := range int64(50_000) {
			w := Weight(worker, n)
			if w < 1 || w > 1<<40 || seen[w] {
				t.Fatalf("weight %d of edit %d of %s is out of range or not unique", w, n, worker)
			}
			seen[w] = true
		}
	}
}

// TestTally_Notes checks that missing, duplicated and unexpected notes are detected.
func TestTally_Notes(t *testing.T) {
	tally := NewTally("worker", 2)
	for range 160 {
		tally.Advance()
	}
	for _, c := range []struct {
		name string
		keys []string
		want string
	}{
		{"OK", []string{"worker-50", "worker-100", "worker-150"}, ""},
		{"lost", []string{"worker-50", "worker-150"}, "the record of edit 100 exists 0 times"},
		{"duplicated", []string{"worker-50", "worker-50", "worker-100", "worker-150"}, "the record of edit 50 exists 2 times"},
		{"unexpected", []string{"worker-50", "worker-100", "worker-150", "worker-200"}, "record worker-200 matches no edit"},
	} {
		got := strings.Join(tally.CheckNotes(c.keys), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
