package derive_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// The fixture's clock is on 1970-01-01.
func TestOpening_CountsOnce(t *testing.T) {
	const (
		old    = "import create payment/old invoice=i payment_date=1969-06-01 amount="
		pay    = "create payment/p invoice=i payment_date=1969-12-31 amount="
		credit = "create credit_note/c invoice=i status=issued credit_date=1969-12-31 total="
	)
	for _, c := range []struct {
		name, entered string
		edits         []string
		want          string
	}{
		{"paid", "paid=60_EUR", []string{pay + "40_EUR"}, "paid=100.00_EUR balance=0.00_EUR payment_status=settled"},
		{"balance", "balance=40_EUR", []string{credit + "10_EUR"}, "paid=60.00_EUR credited=10.00_EUR balance=30.00_EUR"},
		{"both", "paid=60_EUR balance=30_EUR", []string{pay + "5_EUR"}, "paid=65.00_EUR credited=10.00_EUR balance=25.00_EUR"},
		{"status", "payment_status=settled", []string{credit + "10_EUR"}, "balance=-10.00_EUR"},
		{"deleted payment", "paid=60_EUR", []string{pay + "40_EUR", "delete payment/p"}, "paid=60.00_EUR balance=40.00_EUR"},
		{"cleared", "paid=60_EUR", []string{"edit invoice/i paid=", pay + "40_EUR"}, "balance=60.00_EUR opening_paid="},
		{"all old payments", "paid=60_EUR", []string{old + "60_EUR"}, "balance=40.00_EUR"},
		{"some old payments", "paid=60_EUR", []string{old + "20_EUR", pay + "40_EUR"}, "balance=0.00_EUR"},
		{"more old payments", "paid=60_EUR", []string{old + "70_EUR"}, "balance=30.00_EUR"},
		{"imported payment of the rest", "paid=40_EUR", []string{old + "60_EUR"}, "balance=0.00_EUR"},
		{"not historical after all", "paid=60_EUR", []string{old + "20_EUR", "edit payment/old historical=false"}, "balance=20.00_EUR"},
		{"later imported payment", "paid=60_EUR",
			[]string{"import create payment/p invoice=i payment_date=1970-01-02 amount=40_EUR"}, "balance=0.00_EUR"},
		{"old credit note in the balance", "balance=40_EUR", []string{"import " + credit + "10_EUR"}, "paid=50.00_EUR balance=40.00_EUR"},
		{"old credit note beside paid", "paid=60_EUR", []string{"import " + credit + "10_EUR"}, "paid=60.00_EUR balance=30.00_EUR"},
		{"same file again", "paid=60_EUR", []string{pay + "40_EUR", "import edit invoice/i paid=60_EUR"}, "balance=0.00_EUR"},
		{"corrected after a payment", "paid=60_EUR", []string{pay + "40_EUR", "edit invoice/i opening_paid=50_EUR"}, "balance=10.00_EUR"},
		{"removed after a payment", "paid=60_EUR", []string{pay + "40_EUR", "edit invoice/i opening_paid="}, "balance=60.00_EUR"},
		{"corrected before a payment", "balance=40_EUR", []string{"edit invoice/i opening_paid=50_EUR", pay + "5_EUR"}, "balance=45.00_EUR"},
		{"entered after a correction", "paid=60_EUR",
			[]string{"edit invoice/i opening_paid=50_EUR", "edit invoice/i paid=70_EUR", pay + "5_EUR"}, "balance=25.00_EUR"},
		{"newer file", "paid=60_EUR", []string{old + "60_EUR", "import edit invoice/i paid=80_EUR"}, "balance=20.00_EUR"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newFixture(t)
			invoice := "import create invoice/i account=acme invoice_date=1969-01-05 status=issued total=100_EUR " + c.entered
			for _, edit := range append([]string{invoice}, c.edits...) {
				op, isImport := strings.CutPrefix(edit, "import ")
				if fx.intent = ""; isImport {
					fx.intent = "invoice.import"
				}
				fx.mustAccept(fx.do(op))
			}
			fx.want("invoice/i", strings.Fields(c.want)...)
		})
	}
}

func TestOpening_EnteredOfflineAfterAPaymentIsReviewed(t *testing.T) {
	for _, c := range []struct {
		opening, entered, balance string
		want                      crm.OutcomeKind
	}{
		{"", "paid=60_EUR", "60.00_EUR", crm.Merged},
		{"", "balance=30_EUR", "60.00_EUR", crm.Merged},
		{"", "payment_status=settled", "60.00_EUR", crm.Merged},
		{"", "balance=100_EUR", "60.00_EUR", crm.Accepted},
		{"paid=10_EUR", "paid=30_EUR", "50.00_EUR", crm.Merged},
		{"paid=10_EUR", "paid=10_EUR", "50.00_EUR", crm.Accepted},
	} {
		t.Run(c.opening+" then "+c.entered, func(t *testing.T) {
			fx := newFixture(t)
			fx.intent = "invoice.import"
			fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=1969-01-05 status=issued total=100_EUR " + c.opening))
			fx.intent = ""
			seen := fx.headRev()
			fx.mustAccept(fx.do("create payment/p invoice=i payment_date=1969-12-31 amount=40_EUR"))
			fx.site, fx.versioned = "lisbon", true
			if out := fx.doAs(2, seen, "edit invoice/i "+c.entered); out.Kind != c.want {
				t.Errorf("got %v %s, want %v", out.Kind, out.Message, c.want)
			}
			fx.want("invoice/i", "balance="+c.balance)
		})
	}
}
