package app

import (
	"fmt"
	"testing"
)

func TestRecordRefusal_CountsAFloodInBoundedSpace(t *testing.T) {
	a := New(Config{Node: struct{ Node }{}})
	for i := range 10_000 {
		a.RecordRefusal("form", "sales", "rate_limited", "too many", true)
		a.RecordRefusal("form", fmt.Sprint(i), "invalid", "bad", false)
	}
	groups, total := a.Refusals(), int64(0)
	for _, g := range groups {
		total += g.Count
	}
	if total != 20_000 || len(groups) > maxRefusalGroups+1 || len(a.alerts) != 1 {
		t.Errorf("got %d refusals in %d groups, and %d alerts", total, len(groups), len(a.alerts))
	}
}
