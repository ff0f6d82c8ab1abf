package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// newPaymentFixture has the invoices i and j of acme, and the invoice b of bolt in another territory.
func newPaymentFixture(t *testing.T) *fixture {
	fx := newFixture(t)
	fx.createTerritories("north", "south")
	fx.mustAccept(fx.do("create account/bolt name=Bolt territory=south"))
	for _, invoice := range []string{"i account=acme", "j account=acme", "b account=bolt"} {
		fx.mustAccept(fx.do("create invoice/" + invoice + " invoice_date=2026-01-05 status=issued total=100_EUR"))
	}
	return fx
}

// wantPaymentOn checks the payment's account, and that the payment is stored with it.
func (fx *fixture) wantPaymentOn(payment, account string) {
	fx.Helper()
	fx.want("payment/"+payment, "account="+idOf("account/"+account).String())
	territory, root := fx.territoryAndRoot("payment/"+payment, "payment")
	if want, _ := fx.territoryAndRoot("account/"+account, "account"); territory != want || root != idOf("account/"+account) {
		fx.Errorf("payment %s is in territory %d under %s, want %d under %s", payment, territory, root, want, account)
	}
}

func TestPayment_AllocateAndUnallocate(t *testing.T) {
	fx := newPaymentFixture(t)
	fx.mustAccept(fx.do("create payment/p account=acme payment_date=2026-01-07 amount=40_EUR"))
	fx.want("invoice/i", "balance=100.00_EUR")
	fx.mustAccept(fx.do("edit payment/p invoice=i"))
	fx.want("invoice/i", "balance=60.00_EUR")
	fx.mustAccept(fx.do("edit payment/p invoice=j"))
	fx.want("invoice/i", "balance=100.00_EUR", "payment_status=open")
	fx.want("invoice/j", "balance=60.00_EUR")
	clearBoth := fx.op("edit payment/p invoice=j account=acme")
	clearBoth.Cells[0].Value, clearBoth.Cells[1].Value = crm.Value{}, crm.Value{}
	fx.mustAccept(fx.decide(1, crm.Pending, clearBoth))
	fx.want("invoice/j", "balance=100.00_EUR")
	fx.wantPaymentOn("p", "acme")
}

func TestPayment_HasTheAccountOfItsInvoice(t *testing.T) {
	fx := newPaymentFixture(t)
	fx.mustAccept(fx.do("create payment/p invoice=b payment_date=2026-01-07 amount=40_EUR"))
	fx.wantPaymentOn("p", "bolt")
	fx.wantRejected(fx.do("create payment/q payment_date=2026-01-07 amount=1_EUR"), crm.CodeRequired, "an account or an invoice")
	fx.wantRejected(fx.do("create payment/q invoice=missing payment_date=2026-01-07 amount=1_EUR"), crm.CodeNotFound, "no record")
	for _, op := range []string{
		"create payment/q account=acme invoice=b payment_date=2026-01-07 amount=1_EUR",
		"edit payment/p invoice=i",
		"edit payment/p account=acme",
	} {
		fx.wantRejected(fx.do(op), crm.CodeInvariant, "same account")
	}
	fx.mustAccept(fx.do("edit account/bolt territory=north"))
	fx.wantPaymentOn("p", "bolt")
	fx.mustAccept(fx.do("edit payment/p account=acme invoice=i"))
	fx.wantPaymentOn("p", "acme")

	fx.mustAccept(fx.do("edit account/bolt territory=south"))
	south, _ := fx.territoryAndRoot("account/bolt", "account")
	fx.writable = func(t crm.TerritoryID) bool { return t != south }
	fx.wantRejected(fx.do("create payment/q invoice=b payment_date=2026-01-07 amount=1_EUR"), crm.CodeTerritory, "does not hold")
}

func TestPayment_AllocatedOfflineToAnInvoiceThatMoved(t *testing.T) {
	fx := newPaymentFixture(t)
	fx.mustAccept(fx.do("create invoice/draft account=acme invoice_date=2026-01-05 total=100_EUR",
		"create payment/p account=acme invoice=draft payment_date=2026-01-07 amount=40_EUR"))
	fx.wantRejected(fx.do("edit invoice/draft account=bolt"), crm.CodeInvariant, "same account")
	if out := fx.doAtSite("lisbon", "edit invoice/draft account=bolt"); out.Kind != crm.Merged || out.Code != crm.CodeInvariant {
		t.Errorf("got %v %s, want a collision", out.Kind, out.Code)
	}
	fx.wantPaymentOn("p", "acme")
}

func TestPayment_MergeAndUnmergeOfAccounts(t *testing.T) {
	fx := newPaymentFixture(t)
	const values = " payment_date=2026-01-07 amount=10_EUR"
	fx.mustAccept(fx.do("create payment/free account=bolt"+values, "create payment/paid invoice=b"+values, "create payment/allocated account=bolt"+values))
	fx.merge("account", "bolt", "acme")
	fx.wantPaymentOn("free", "acme")
	fx.mustAccept(fx.do("create payment/later invoice=b"+values, "edit payment/allocated invoice=i"))
	fx.mustAccept(fx.do("restore account/bolt"))
	for payment, account := range map[string]string{"free": "bolt", "paid": "bolt", "later": "bolt", "allocated": "acme"} {
		fx.wantPaymentOn(payment, account)
	}
	fx.want("invoice/b", "balance=80.00_EUR")
}
