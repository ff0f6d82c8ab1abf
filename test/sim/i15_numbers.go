package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// numbersGapless checks I15: each site numbers its own documents, such as ORD-R1-000001, without
// duplicates or gaps. Every number up to the highest of a series is on a live or deleted record, or
// belongs to an edit that was not accepted or was lost with its disk. Leased number blocks and void
// records do not exist yet.
func numbersGapless(h *History) error {
	if h.ConvergedAt == 0 {
		return nil
	}
	assigned, err := h.assignedNumbers()
	if err != nil {
		return err
	}
	highest := map[string]int{}
	for n := range assigned {
		if series, i, ok := splitNumber(n); ok {
			highest[series] = max(highest[series], i)
		}
	}
	for _, series := range slices.Sorted(maps.Keys(highest)) {
		for i := 1; i <= highest[series]; i++ {
			if n := fmt.Sprintf("%s-%06d", series, i); assigned[n] == 0 && !h.isInitialNumber(n) {
				return fmt.Errorf("series %s has numbers up to %d and no %s", series, highest[series], n)
			}
		}
	}
	return nil
}

// assignedNumbers maps each document number to the edit that used it, including committed edits that were
// never acknowledged. It fails if two edits that took effect share a number.
func (h *History) assignedNumbers() (map[string]EditID, error) {
	out := map[string]EditID{}
	for _, e := range h.Edits {
		if e == nil {
			continue
		}
		d, numbers := h.SurvivingDecision(e.ID), slices.Clone(e.Numbers)
		for _, t := range h.Timelines { // after a restore, a purged edit is resent without its ops
			if decided := t.DecisionFor(e.ID); decided == d || !tookEffect(decided) {
				numbers = append(numbers, decided.numbers()...)
			}
		}
		slices.Sort(numbers)
		for _, n := range slices.Compact(numbers) {
			h.countCase()
			other := out[n]
			usedTwice := other != 0 && other != e.ID && tookEffect(d) && tookEffect(h.SurvivingDecision(other))
			if usedTwice {
				exemption := exemptNumberOfDeletedDocument.when(h.repeatsDeletedNumber(n, h.Edit(other), e))
				if err := h.unless(exemption, fmt.Errorf("number %s is given to edits %d and %d", n, other, e.ID)); err != nil {
					return nil, err
				}
			}
			out[n] = e.ID
		}
	}
	return out, nil
}

// repeatsDeletedNumber reports whether two applied edits come from copies of one disk, and the first one's
// document was deleted when the second was decided. The masters then see no duplicate.
func (h *History) repeatsDeletedNumber(number string, a, b *Edit) bool {
	if !onCopiedDisks(a, b) {
		return false
	}
	first, second := h.SurvivingDecision(a.ID), h.SurvivingDecision(b.ID)
	if first.Rev > second.Rev {
		first, second = second, first
	}
	return slices.ContainsFunc(first.Writes, func(r *crm.Record) bool {
		later := h.NewestTimeline().State(keyOf(r), second.Rev)
		return r.Value(numberField).Str() == number && later != nil && later.Deleted
	})
}

// numbers returns the numbers of the documents that the edit creates.
func (d *Decision) numbers() (out []string) {
	if d == nil {
		return nil
	}
	for _, op := range d.Mutation.Ops {
		for _, c := range op.Cells {
			if op.Kind == crm.OpCreate && c.Field == numberField && (op.Entity == catalog.Order || op.Entity == catalog.Case) {
				out = append(out, c.Value.Str())
			}
		}
	}
	return out
}

// tookEffect reports whether an edit was applied. One that changes an issued document is parked as a whole.
func tookEffect(d *Decision) bool {
	return d != nil && d.Outcome.Kind != crm.Rejected && d.Outcome.Code != crm.CodeIssued
}

func splitNumber(n string) (series string, i int, ok bool) {
	at := strings.LastIndexByte(n, '-')
	if at < 0 {
		return "", 0, false
	}
	i, err := strconv.Atoi(n[at+1:])
	return n[:at], i, err == nil
}

// isInitialNumber reports whether one of the cluster's initial records has the number.
func (h *History) isInitialNumber(number string) bool {
	t := h.Timelines[0]
	for k := range t.States {
		if r := t.State(k, t.StartRev); r != nil && r.Value(numberField).Str() == number {
			return true
		}
	}
	return false
}

// numberField is the document number field of orders and cases.
const numberField crm.FieldID = 18
