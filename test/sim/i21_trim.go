package sim

import "fmt"

// trimIsSafe checks I21: tombstones and move-out markers are trimmed only up to the cursor of every active
// replica and the lowest revision that the authors of its pending edits had seen. The check uses actual
// cursors, although the masters learn them late. For pending edits it uses what the log recorded. An edit
// made from a page opened before its record was deleted can therefore find the tombstone trimmed. The
// masters then reject it, and I04 checks that the rejection is reported.
func trimIsSafe(h *History) error {
	return checkEach(h.Trims, func(t Trim) error { return t.checkSafe(h) })
}

func trimIsSafeLast(h *History) error {
	return checkLast(h.Trims, func(t Trim) error { return t.checkSafe(h) })
}

func (t Trim) checkSafe(h *History) error {
	for n, need := range t.Needs {
		if t.Rev > need {
			return fmt.Errorf("%s everything up to rev %d was trimmed but %s needs everything after rev %d", formatTime(t.At), t.Rev, h.Nodes[n].Name, need)
		}
	}
	return nil
}
