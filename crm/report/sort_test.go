package report

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestSortRowsPutsNullsLast(t *testing.T) {
	values := [][]crm.Value{{{}}, {crm.IntegerValue(-1)}, {crm.IntegerValue(2)}}
	for _, desc := range []bool{false, true} {
		rows := []slotRow{{index: 0}, {index: 1}, {index: 2}}
		sortRows(rows, values, []SortKey{{Desc: desc}}, nil)
		if rows[2].index != 0 || (rows[0].index == 2) != desc {
			t.Errorf("descending %v: the order is %v", desc, rows)
		}
	}
}
