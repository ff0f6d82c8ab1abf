package derive_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// Each new line gets the price that applies to its customer on the document date.
func TestPrepare(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create price_book/dealers name=Dealers", "create price_book/schools name=Schools"))
	fx.mustAccept(fx.do("create product/net code=NET name=Net unit_price=9_EUR",
		"create price/1 product=net price=10_EUR valid_from=2026-01-01",
		"create price/2 product=net price=11_EUR valid_from=2026-06-01",
		"create price/3 product=net price=12_USD",
		"create price/4 product=net book=Dealers price=8_EUR valid_until=2026-12-31",
		"create price/5 product=net book=Dealers price=7_EUR min_quantity=100",
		"create account/dealer name=Dealer price_book=dealers currency=EUR", "create order/there account=dealer order_date=2026-03-01"))
	fx.mustAccept(fx.do("create exchange_rate/1 base=EUR currency=JPY valid_from=2025-01-01 rate=160.5"))
	order := func(fields string) string { return "create order/o currency=EUR " + fields }
	for _, c := range []struct{ doc, line, want string }{
		{order("account=acme order_date=2026-03-01"), "order=o quantity=1 product=net", "10 EUR"},
		{order("account=acme order_date=2026-07-01"), "order=o quantity=1 product=net", "11 EUR"},
		{order("account=acme order_date=2025-07-01"), "order=o quantity=1 product=net", "9 EUR"},
		{"create order/o currency=JPY account=acme order_date=2025-07-01", "order=o quantity=1 product=net", "1445 JPY"},
		{"create order/o currency=JPY account=dealer order_date=2026-07-01", "order=o quantity=1 product=net", "1284 JPY"},
		{"create order/o currency=JPY account=acme order_date=2024-07-01", "order=o quantity=1 product=net", ""},
		{"create order/o account=dealer order_date=2026-07-01", "order=o quantity=1 unit_price=3", "3 EUR"},
		{"create order/o currency=USD account=acme order_date=2025-07-01", "order=o quantity=1 product=net", "12 USD"},
		{order("account=dealer order_date=2026-07-01"), "order=o quantity=1 product=net", "8 EUR"},
		{order("account=dealer order_date=2026-07-01"), "order=o quantity=100 product=net", "7 EUR"},
		{order("account=dealer order_date=2027-07-01"), "order=o quantity=1 product=net", "11 EUR"},
		{order("account=acme price_book=Dealers order_date=2026-07-01"), "order=o quantity=1 product=net", "8 EUR"},
		{order("account=acme price_book=Schools order_date=2026-07-01"), "order=o quantity=1 product=net", "11 EUR"},
		{order("account=acme order_date=2026-07-01"), "order=o quantity=1 product=net unit_price=1_EUR", "1 EUR"},
		{order("account=acme order_date=2026-07-01"), "order=o quantity=1 product=net amount=1_EUR", ""},
		{order("account=acme order_date=2026-07-01"), "order=o quantity=1", ""},
		{order("account=acme order_date=2026-07-01"), "order=there quantity=1 product=net", "8 EUR"},
	} {
		ops := []crm.Op{fx.op("create order_line/1 " + c.line), fx.op(c.doc)}
		fx.view(func(tx *store.Tx) {
			got, err := (derive.Business{}).Prepare(tx, "test", ops, crm.DateValue(time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)))
			if err != nil {
				t.Fatal(err)
			}
			price, f := "", fx.schema.Entity("order_line").Field("unit_price").ID
			for _, in := range got[0].Cells {
				if in.Field == f {
					price = in.Value.String()
				}
			}
			if price != c.want {
				t.Errorf("%s, %s: price %q, want %q", c.doc, c.line, price, c.want)
			}
			if len(ops[0].Cells) != len(fx.op("create order_line/1 "+c.line).Cells) {
				t.Error("Prepare modified its input")
			}
		})
	}
}

// A price list that is imported again without a key adds its prices to the old ones.
func TestPrepare_PrefersTheLatestOfEqualPrices(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create product/net code=NET name=Net", "create order/o account=acme currency=EUR order_date=2026-03-01"))
	for _, c := range []struct{ edit, want string }{
		{"create price/1 product=net price=10_EUR", "10 EUR"},
		{"create price/2 product=net price=12_EUR", "12 EUR"},
		{"edit price/1 price=11_EUR", "11 EUR"},
	} {
		fx.mustAccept(fx.do(c.edit))
		ops := []crm.Op{fx.op("create order_line/1 order=o quantity=1 product=net")}
		fx.view(func(tx *store.Tx) {
			got, err := (derive.Business{}).Prepare(tx, "test", ops, crm.Value{})
			if err != nil {
				t.Fatal(err)
			}
			if price := fx.schema.Entity("order_line").InputValue(got[0].Cells, "unit_price").String(); price != c.want {
				t.Errorf("after %s: price %q, want %q", c.edit, price, c.want)
			}
		})
	}
}

func TestPrepare_PricesASavedLineOnRequest(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create product/net code=NET name=Net unit_price=9_EUR", "create price/1 product=net price=7_EUR min_quantity=10",
		"create order/o account=acme currency=EUR order_date=2026-03-01", "create order_line/1 order=o quantity=33 unit_price=1_EUR"))
	for patch, want := range map[string]string{
		"product=net unit_price=":            "7 EUR",
		"product=net unit_price= quantity=9": "9 EUR",
		"product=net unit_price=2_EUR":       "2 EUR",
		"product=net quantity=9":             "",
		"unit_price=":                        "",
	} {
		ops := []crm.Op{fx.op("edit order_line/1 " + patch)}
		fx.view(func(tx *store.Tx) {
			got, err := (derive.Business{}).Prepare(tx, "test", ops, crm.Value{})
			if err != nil {
				t.Fatal(err)
			}
			if price := fx.schema.Entity("order_line").InputValue(got[0].Cells, "unit_price").String(); price != want {
				t.Errorf("%s: price %q, want %q", patch, price, want)
			}
		})
	}
}
