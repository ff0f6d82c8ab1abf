package decide

import (
	"github.com/tradepost-crm/tradepost/crm"
)

// withTruncatedNames returns m with its actor and intent truncated to the limit, because review items and
// stamps store them.
func withTruncatedNames(m *crm.Mutation) *crm.Mutation {
	if len(m.Actor) <= crm.MaxName && len(m.Intent) <= crm.MaxName {
		return m
	}
	short := *m
	short.Actor, short.Intent = crm.Truncate(m.Actor, crm.MaxName), crm.Truncate(m.Intent, crm.MaxName)
	return &short
}

// checkBounds checks the limits that do not depend on any record.
func checkBounds(m *crm.Mutation) error {
	for _, b := range []struct {
		item      string
		size, max int
	}{{"actor", len(m.Actor), crm.MaxName}, {"intent", len(m.Intent), crm.MaxName}, {"ops", len(m.Ops), crm.MaxOps}, {"guards", len(m.Guards), crm.MaxOps}} {
		if b.size > b.max {
			return reject(crm.CodeTooLarge, b.item, "%d exceeds the limit of %d", b.size, b.max)
		}
	}
	for i := range m.Ops {
		for _, c := range m.Ops[i].Cells {
			for _, e := range c.Value.Set() {
				if len(e) > crm.MaxSetElementBytes {
					return reject(crm.CodeTooLarge, crm.Clip(e), "a set element has %d bytes; the limit is %d", len(e), crm.MaxSetElementBytes)
				}
			}
		}
	}
	return nil
}

// checkSetSize rejects a set that grew beyond the limit. A set that is already over the limit may stay the
// same size or shrink.
func checkSetSize(f *crm.Field, oldSize, newSize int) error {
	if newSize <= max(oldSize, crm.MaxSetElements) {
		return nil
	}
	return reject(crm.CodeTooLarge, f.Name, "the set would have %d elements; the limit is %d", newSize, crm.MaxSetElements)
}
