package syncserver

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestPosition_OrdersEntries(t *testing.T) {
	low, high := crm.RecordID{1}, crm.RecordID{2}
	ordered := []position{{}, {rev: 1}, {rev: 1, entity: 1, id: low}, {rev: 1, entity: 1, id: high}, {rev: 1, entity: 1, id: high, territory: 3}, {rev: 1, entity: 2}, endOfRev(1), {rev: 2}}
	if !slices.IsSortedFunc(ordered, position.compare) {
		t.Error("positions are out of order")
	}
}
