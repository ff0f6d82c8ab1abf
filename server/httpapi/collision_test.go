package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// Each role sees the part of a collision that it can read, and can apply the remedies that it may edit.
func TestCollision_RolesAndRemedies(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	for _, role := range []string{"manager", "billing", "shipping"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%[1]s@example.com","roles":[%[1]q],"site":"lisbon"}`, role), 201)
	}
	post := func(path, body string) string {
		t.Helper()
		var out struct {
			Record  struct{ ID string }
			Records []struct{ ID string }
		}
		status, response := m.request("system", "POST", "/api/v1/"+path, body)
		if must(t, json.Unmarshal([]byte(response), &out)); status >= 300 {
			t.Fatal(response)
		}
		return append(out.Records, out.Record)[0].ID
	}
	order := post("order", `{"account":"`+post("account", `{"name":"Acme"}`)+`","order_date":"2026-11-01","status":"confirmed"}`)
	post("order_line", `{"order":"`+order+`","line_number":1,"quantity":"10","unit_price":"10 EUR"}`)
	shipment, other := post("order/"+order+"/ship", `{"lines":{"1":2}}`), post("order/"+order+"/ship", `{"lines":{"1":3}}`)
	invoice := post("order/"+order+"/invoice", `{"fields":{"number":"SECRET-1"}}`)

	orderID, err := crm.ParseRecordID(order)
	must(t, err)
	cancelOrder := crm.Op{
		Kind: crm.OpPatch, Entity: catalog.Order, Record: orderID, BaseVersion: crm.Version{Rev: crm.Pending - 1},
		Cells: []crm.Input{{Field: 21, Value: crm.ChoiceValue("cancelled")}},
	}
	m.remote().KnownRev = 1
	m.push(crm.Request{Actor: "clerk", Ops: []crm.Op{cancelOrder}})

	itemFor := func(role, record string, related int, actions ...string) api.ReviewItem {
		t.Helper()
		var list api.ReviewItemList
		must(t, json.Unmarshal([]byte(m.do(t, role+"@example.com", "GET", "/api/v1/reviews?record="+record, "", 200)), &list))
		if len(list.Items) != 1 || len(list.Items[0].Related) != related || !slices.Equal(slices.Sorted(slices.Values(list.Items[0].Actions)), actions) {
			t.Fatalf("%s sees %+v, want one item with %d related records and the actions %v", role, list.Items, related, actions)
		}
		return list.Items[0]
	}
	resolve := "/api/v1/reviews/" + itemFor("manager", order, 3, "confirm", "dismiss", "recall", "void").ID + "/resolve"
	itemFor("billing", invoice, 3, "void")
	itemFor("shipping", shipment, 2, "recall")
	m.do(t, "shipping@example.com", "POST", resolve, `{"action":"dismiss"}`, 403)
	if raw := m.do(t, "shipping@example.com", "GET", "/api/v1/review", "", 200); strings.Contains(raw, "SECRET-1") {
		t.Errorf("the stored item discloses the invoice: %s", raw)
	}

	m.do(t, "shipping@example.com", "POST", resolve, `{"action":"void"}`, 400)
	m.do(t, "shipping@example.com", "POST", resolve, `{"action":"recall"}`, 400)
	for _, id := range []string{shipment, other} {
		m.do(t, "shipping@example.com", "POST", resolve, `{"action":"recall","record":"`+id+`"}`, 200)
	}
	if list := m.do(t, "shipping@example.com", "GET", "/api/v1/reviews", "", 200); strings.Contains(list, order) {
		t.Errorf("the item no longer concerns shipping, but it is listed: %s", list)
	}
	itemFor("billing", order, 1, "dismiss", "void")
	m.do(t, "billing@example.com", "POST", resolve, `{"action":"void"}`, 200)
	if list := m.do(t, "system", "GET", "/api/v1/reviews", "", 200); strings.Contains(list, order) {
		t.Errorf("the item is still open: %s", list)
	}
}

// A cancellation is final, unless its author had not seen that the order was invoiced or shipped.
func TestCollision_UndoOfCancellation(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	account := createdID(t, m.do(t, "system", "POST", "/api/v1/account", `{"name":"Acme"}`, 201))
	for i, c := range []struct {
		action, want string
	}{{"", "cancelled"}, {"invoice", "confirmed"}, {"ship", "shipped"}} {
		order := createdID(t, m.do(t, "system", "POST", "/api/v1/order", `{"account":"`+account+`","order_date":"2026-11-01","status":"confirmed"}`, 201))
		m.do(t, "system", "POST", "/api/v1/order_line", `{"order":"`+order+`","line_number":1,"quantity":"10","unit_price":"10 EUR"}`, 201)
		if c.action != "" {
			if status, response := m.request("system", "POST", "/api/v1/order/"+order+"/"+c.action, `{}`); status >= 300 {
				t.Fatal(response)
			}
		}
		id, err := crm.ParseRecordID(order)
		must(t, err)
		cancelOrder := crm.Op{
			Kind: crm.OpPatch, Entity: catalog.Order, Record: id, BaseVersion: crm.Version{Rev: crm.Pending - 1},
			Cells: []crm.Input{{Field: 21, Value: crm.ChoiceValue("cancelled")}},
		}
		m.remote().KnownRev = 1
		m.push(crm.Request{Actor: "clerk", Ops: []crm.Op{cancelOrder}})
		result := m.do(t, "system", "POST", "/api/v1/undo", fmt.Sprintf(`{"node":%d,"seq":%d}`, lisbonBranch, i+1), 200)
		if got := m.do(t, "system", "GET", "/api/v1/order/"+order, "", 200); !strings.Contains(got, `"status":"`+c.want+`"`) {
			t.Errorf("after %q: the undo returned %s and left %s, want the status %s", c.action, result, got, c.want)
		}
	}
	if list := m.do(t, "system", "GET", "/api/v1/reviews", "", 200); strings.Contains(list, "collision") {
		t.Errorf("the collision is still open: %s", list)
	}
}
