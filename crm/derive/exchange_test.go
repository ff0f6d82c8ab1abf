package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestExchangeRate_Validation(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create exchange_rate/1 base=EUR currency=USD valid_from=2026-01-02 rate=1.0812"))
	if duplicate := fx.do("create exchange_rate/2 base=EUR currency=USD valid_from=2026-01-02 rate=1.09"); duplicate.Code != crm.CodeExists {
		t.Errorf("second rate for the same day: got %+v, want code exists", duplicate)
	}
	fx.mustAccept(fx.do("edit exchange_rate/1 rate=1.09"))
	for _, text := range []string{"base=EUR currency=usd valid_from=2026-01-03 rate=1", "base=EUR currency=EUR valid_from=2026-01-03 rate=1",
		"base=EUR currency=USD valid_from=2026-01-03 rate=-1", "base=EUR currency=USD valid_from=2026-01-03 rate=1.123456789"} {
		if out := fx.do("create exchange_rate/3 " + text); out.Code != crm.CodeInvalid {
			t.Errorf("%s: got %+v, want code invalid", text, out)
		}
	}
	fx.site = "lisbon"
	if out := fx.do("edit exchange_rate/1 rate=2"); out.Code != crm.CodeForbidden {
		t.Errorf("edit at a branch: got %+v, want code forbidden", out)
	}
}
