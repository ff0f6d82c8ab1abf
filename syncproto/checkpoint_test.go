package syncproto

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestPosition_OrdersEntries(t *testing.T) {
	low, high := crm.RecordID{1}, crm.RecordID{2}
	ordered := []Position{{}, {Rev: 1}, {1, 1, low, 0}, {1, 1, high, 0}, {1, 1, high, 3}, {Rev: 1, Entity: 2}, EndOfRev(1), {Rev: 2}}
	if !slices.IsSortedFunc(ordered, Position.Compare) {
		t.Error("positions are out of order")
	}
}
