package derive_test

import (
	"strings"
	"testing"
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
