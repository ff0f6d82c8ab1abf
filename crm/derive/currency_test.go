package derive_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

func TestCurrency_Defaults(t *testing.T) {
	fx := newFixture(t)
	if out := fx.do("create opportunity/d account=acme name=Deal amount=5"); !strings.Contains(out.Message, "no currency") {
		t.Errorf("without any default: got %v %s", out.Kind, out.Message)
	}
	fx.mustAccept(fx.do("edit account/acme currency=JPY annual_revenue=1_USD", "create order/o account=acme order_date=2026-01-05"))
	fx.want("order/o", "currency=JPY")
	fx.mustAccept(fx.do("edit account/acme currency=GBP annual_revenue=2 credit_limit=3"))
	fx.want("account/acme", "annual_revenue=2_USD", "credit_limit=3_GBP")
	fx.mustAccept(fx.do("create order_line/1 order=o quantity=1.5 unit_price=101"))
	fx.want("order/o", "currency=JPY", "total=152_JPY")
	fx.mustAccept(fx.do("delete order_line/1"))
	fx.want("order/o", "currency=JPY", "total=0_JPY")
	fx.mustAccept(fx.do("create order_line/2 order=o quantity=1 unit_price=7_USD"))
	fx.want("order/o", "currency=USD", "total=7.00_USD")
}

func TestCurrency_ChangeConvertsDocument(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 freight=5_EUR",
		"create order_line/1 order=o quantity=2 unit_price=19.99", "create order_line/2 order=o quantity=1 unit_price=1",
		"create exchange_rate/later base=EUR currency=JPY valid_from=2026-01-06 rate=999"))
	if out := fx.do("edit order/o currency=JPY"); !strings.Contains(out.Message, "exchange rate for 2026-01-05") {
		t.Errorf("without a rate: got %v %s", out.Kind, out.Message)
	}
	fx.mustAccept(fx.do("create exchange_rate/1 base=EUR currency=JPY valid_from=2026-01-05 rate=160"))
	fx.mustAccept(fx.do("edit order/o currency=JPY", "edit order_line/2 unit_price=150"))
	fx.want("order_line/1", "unit_price=3198_JPY")
	fx.want("order/o", "freight=800_JPY", "total=7346_JPY")
}

func TestCurrency_ChangeWhileOffline(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05 freight=5_EUR", "create order_line/1 order=o quantity=1 unit_price=100",
		"create exchange_rate/1 base=EUR currency=JPY valid_from=2026-01-05 rate=160"))
	seen, ops := fx.headRev(), []crm.Op{fx.op("edit order/o currency=JPY")}
	fx.view(func(tx *store.Tx) {
		converted, err := derive.Conversions(tx, ops, 0, crm.Value{}, func(*crm.Record) crm.Version { return crm.Version{} })
		if ops = append(ops, converted...); err != nil {
			t.Fatal(err)
		}
	})
	fx.mustAccept(fx.do("edit exchange_rate/1 rate=165", "create order_line/2 order=o quantity=1 unit_price=1"))
	fx.site, fx.versioned = "lisbon", true
	fx.mustAccept(fx.decide(2, seen, ops...))
	fx.want("order/o", "freight=800_JPY", "subtotal=16165_JPY")
	if out := fx.doAs(3, seen, "create order_line/3 order=o quantity=1 unit_price=2_EUR"); out.Applied() {
		t.Errorf("a price in the old currency: got %v %s, want it reported as not applied", out.Kind, out.Message)
	}
}

func TestCurrency_DefaultFollowsAccountAndLines(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("edit account/acme currency=EUR", "create account/tokyo name=Tokyo currency=JPY", "create order/o account=acme order_date=2026-01-05"))
	fx.mustAccept(fx.do("edit order/o account=tokyo"))
	fx.want("order/o", "currency=JPY")
	ops := []crm.Op{fx.op("create order/p account=acme order_date=2026-01-05 freight=10"),
		fx.op("create order_line/1 order=p quantity=1 unit_price=1"), fx.op("create order_line/2 order=p quantity=1 unit_price=100_USD")}
	fx.view(func(tx *store.Tx) {
		var err error
		if ops, err = (derive.Business{}).Prepare(tx, "test", ops, crm.Value{}); err != nil {
			t.Fatal(err)
		}
	})
	fx.mustAccept(fx.decide(1, crm.Pending, ops...))
	fx.want("order/p", "total=111.00_USD")
}

func TestCurrency_NewRateParksOfflineEdit(t *testing.T) {
	entities := catalog.Entities()
	rates := entities[slices.IndexFunc(entities, func(e *crm.Entity) bool { return e.Name == money.RateEntity })]
	rates.Fields[slices.IndexFunc(rates.Fields, func(f *crm.Field) bool { return f.Name == money.BaseField })].Default = "EUR"
	fx := newFixture(t, rates)
	fx.rules, fx.versioned = rule.Business{}, true
	fx.mustAccept(fx.do("create rule/r name=Limit entity=opportunity kind=validation expression=amount<100 message=No",
		"create exchange_rate/1 currency=USD valid_from=1970-01-01 rate=1"))
	fx.site = "lisbon"
	for amount, want := range map[string]crm.OutcomeKind{"101_USD": crm.Parked, "1_JPY": crm.Parked, "101_EUR": crm.Rejected} {
		if out := fx.doAs(2, fx.headRev(), "create opportunity/d account=acme name=D amount="+amount); out.Kind != want || out.Code != crm.CodeRule {
			t.Errorf("%s: got %v %s, want %v", amount, out.Kind, out.Message, want)
		}
	}
}

func TestCurrency_MinorUnits(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("edit account/acme currency=JPY credit_limit=100.00", "create product/p code=P name=P unit_price=0.5_JPY"))
	for _, op := range []string{"edit account/acme credit_limit=100.5", "create payment/p account=acme payment_date=2026-01-05 amount=1.005_EUR"} {
		if out := fx.do(op); !strings.Contains(out.Message, "round the amount") {
			t.Errorf("%s: got %v %s", op, out.Kind, out.Message)
		}
	}
}
