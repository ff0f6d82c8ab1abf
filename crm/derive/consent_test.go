package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A consent appears in the person's summary until it is withdrawn. The consent record is kept as evidence.
func TestBusiness_ConsentSummary(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create contact/ana last_name=Silva account=acme", "create lead/bob last_name=Bobo",
		"create consent/1 contact=ana purpose=newsletter given=2026-01-05T10:00:00Z",
		"create consent/2 contact=ana purpose=newsletter channel=phone given=2026-01-05T10:00:00Z",
		"create consent/3 lead=bob purpose=offers given=2026-01-05T10:00:00Z"))
	fx.want("contact/ana", "consents=newsletter:email_newsletter:phone")
	fx.want("lead/bob", "consents=offers:email")
	fx.mustAccept(fx.do("edit consent/1 withdrawn=2026-02-05T10:00:00Z"))
	fx.want("contact/ana", "consents=newsletter:phone")
	for _, edit := range []string{"delete consent/2", "edit consent/1 withdrawn="} {
		if out := fx.do(edit); out.Code != crm.CodeForbidden {
			t.Errorf("%s: got %v %s, want a forbidden error", edit, out.Kind, out.Code)
		}
	}
	if out := fx.do("edit consent/2 purpose=offers"); out.Code != crm.CodeReadOnly {
		t.Errorf("changing the purpose: got %v %s, want a read-only error", out.Kind, out.Code)
	}
	fx.want("contact/ana", "consents=newsletter:phone")
}
