package records

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestOpToCorrect(t *testing.T) {
	for _, c := range []struct {
		op, field string
		want      int // 1: a new patch
	}{
		{"create", "account", 0}, {"patch", "account", 0}, {"fill", "account", 0},
		{"transition", "status", 0}, {"set-add", "status", 0}, {"set-remove", "status", 0}, {"counter-add", "status", 0},
		{"transition", "account", 1}, {"set-add", "account", 1}, {"counter-add", "account", 1}, {"restore", "account", 1},
		{"delete", "account", -1}, {"merge", "account", -1},
	} {
		held := crm.OpJSON{Op: c.op, Entity: "order", Record: "a", Fields: map[string]json.RawMessage{"status": nil}}
		ops, i := opToCorrect([]crm.OpJSON{held}, "a", api.Fields{c.field: "x"})
		if i != c.want || i >= 0 && (ops[i].Entity != "order" || ops[i].Record != "a") {
			t.Errorf("%s of %s: got op %d of %+v, want %d", c.field, c.op, i, ops, c.want)
		}
	}
}

func TestLinkCorrection_ReplacesEveryLinkToTheMissingRecord(t *testing.T) {
	const missing, other = "01a2d68e-ae13-7801-8e25-345842b46597", "01a2d68e-d89e-7b6b-a266-33102e81b4fe"
	var ops []crm.OpJSON
	for i, product := range []string{other, missing, missing} {
		fields := map[string]json.RawMessage{"product": json.RawMessage(`"` + product + `"`)}
		ops = append(ops, crm.OpJSON{Op: "fill", Entity: "invoice_line", Record: fmt.Sprint(i), Fields: fields})
	}
	all := corrections{"2": {"quantity": 3}}
	findLinkCorrection(ops, "product: no record "+missing, api.Fields{"product": "new"}).addTo(all, ops)
	if got, want := fmt.Sprint(all), "map[1:map[product:new] 2:map[product:new quantity:3]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
