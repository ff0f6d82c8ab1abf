package report

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func TestFrameCopiesOnlyVisibleMatchingRecords(t *testing.T) {
	ds := newDataset(t)
	ds.put(accountID, 1, map[string]crm.Value{"name": crm.TextValue("Shown")})
	ds.put(accountID, 2, map[string]crm.Value{"name": crm.TextValue("Hidden")})
	ds.put(rateID, 3, map[string]crm.Value{
		"base":       crm.TextValue("EUR"),
		"currency":   crm.TextValue("USD"),
		"valid_from": crm.DateDays(1),
		"rate":       crm.DecimalValue(2, 0, ""),
	})
	for i, freight := range []crm.Value{crm.DecimalValue(150, 2, "EUR"), crm.DecimalValue(8, 0, "USD"), {}, crm.DecimalValue(1, 0, "GBP")} {
		ds.put(orderID, 10+i, map[string]crm.Value{
			"account":    crm.LinkValue(id(1 + i%2)),
			"order_date": crm.DateDays(int64(5 + i)),
			"freight":    freight,
			"paid":       crm.BoolValue(i < 3),
		})
	}
	order, s := ds.schema.Entity("order"), Selection{IDs: true}
	for _, text := range []string{"account", "account.name", "order_date", "freight"} {
		p, err := query.ParsePath(ds.schema, order, text)
		if err != nil {
			t.Fatal(err)
		}
		s.Paths = append(s.Paths, p)
	}
	def := Select(order, ds.parse(t, "order", "", "", "paid == true", "", 0).Where, s)
	check := func(want string) {
		t.Helper()
		ts, visible := NewTables(ds.schema), Visibility{}
		ds.fill(ts, ts.Extend(def.Needs()))
		ts.SetVisible(visible, accountID, id(1), true)
		res, err := ts.VisibleOnly(visible).Run(def)
		if err != nil {
			t.Fatal(err)
		}
		var rows []string
		f, c := res.Frame, res.Frame.Columns
		for i := range f.Len {
			account, name := c[0].Links[c[0].Codes[i]], c[1].Values[c[1].Codes[i]].Str()
			rows = append(rows, fmt.Sprintf("%d/%d/%s/%d/%v/%v",
				f.IDs[i][15], account[15], name, c[2].Days[i], c[3].Numbers[i], c[3].IsNull(i)))
		}
		slices.Sort(rows)
		if got := fmt.Sprint(rows, f.Currencies, len(c[1].Values)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	check("[10/1/Shown/5/1.5/false 11/2//6/8/false 12/1/Shown/7/0/true] [EUR USD] 2")
	if err := def.Convert(ds.schema, "EUR", ""); err != nil {
		t.Fatal(err)
	}
	check("[10/1/Shown/5/1.5/false 11/2//6/4/false 12/1/Shown/7/0/true] [EUR] 2")
}
