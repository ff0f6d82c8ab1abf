package derive

import (
	"math/big"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// A BalanceInput holds the inputs for computing an invoice's balance.
type BalanceInput struct {
	Currency string // ISO 4217; if empty, taken from the amounts
	Total    crm.Value
	Void     bool // nothing is owed
	Payments []crm.Value
	Credits  []crm.Value // totals of credit notes
}

// A Balance is the payment state of an invoice.
type Balance struct {
	Paid     crm.Value
	Credited crm.Value
	Balance  crm.Value // negative if overpaid; Null if the total is unknown
	Status   string    // open, partly_paid, settled, or credited if credit notes alone settle it; "" if the invoice is void or its total is unknown
}

// Balance computes the outstanding balance. It returns the same errors as [Document.Totals].
func (b *BalanceInput) Balance() (result Balance, err error) {
	currency, err := commonCurrency(b.Currency, b.Total)
	for _, payment := range b.Payments {
		if other := payment.Currency(); currency != "" && other != "" && other != currency {
			message := "the invoice is in " + currency + ", but a payment is in " + other + "; enter what the payment is worth in " +
				currency + ", and note the original amount in its reference"
			return result, &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: message}
		}
	}
	for _, amounts := range [][]crm.Value{b.Payments, b.Credits} {
		if err == nil {
			currency, err = commonCurrency(currency, amounts...)
		}
	}
	if err != nil {
		return result, err
	}
	calc := calculator{currency: currency, digits: int(money.MinorDigits(currency))}
	paid, credited, owed := calc.sum(b.Payments), calc.sum(b.Credits), calc.round(toNumber(b.Total))
	if b.Void {
		owed.SetInt64(0)
	}
	rest := new(big.Int).Sub(owed, paid)
	rest.Sub(rest, credited)
	result = Balance{Paid: calc.toAmount(paid), Credited: calc.toAmount(credited), Balance: calc.toAmount(rest), Status: "partly_paid"}
	switch {
	case b.Void:
		result.Status = ""
	case b.Total.IsNull():
		result.Balance, result.Status = crm.Value{}, ""
	case rest.Sign() == 0 && paid.Sign() == 0 && credited.Sign() != 0:
		result.Status = "credited"
	case rest.Sign() == 0, rest.Sign() != owed.Sign():
		result.Status = "settled"
	case paid.Sign() == 0:
		result.Status = "open"
	}
	return result, calc.err
}

func (calc *calculator) sum(amounts []crm.Value) *big.Int {
	sum := new(big.Int)
	for _, v := range amounts {
		sum.Add(sum, calc.round(toNumber(v)))
	}
	return sum
}

// updateBalances recomputes the balances of the invoices affected by the mutation.
func updateBalances(d *decide.Draft) error {
	var changed recomputeSet
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case e.name() == "invoice":
			if e.fieldsChanged(was, now, []string{field.Status, field.Total}, balanceFields, openingFields) {
				changed.add(now.ID, e, 0)
			}
		case e.name() == "credit_note" && e.isChildOf("invoice"):
			changed.addParent(d, e, was, now, []string{field.Status, field.Total})
		case e.isPayment():
			changed.addInvoiceOf(d, e, was, now)
		}
	}
	for _, item := range changed.list {
		if err := updateBalance(d, item); err != nil {
			return err
		}
	}
	return nil
}

// updateBalance sets an invoice's balance fields and opening amounts. While the invoice has no payments or credit notes,
// entered values are kept: if the balance is entered, nothing is derived, and if the payment status is entered, only the
// balance. A correction of an opening amount replaces them.
func updateBalance(d *decide.Draft, item *recomputeItem) error {
	r, err := item.loadLive(d)
	if r == nil || err != nil {
		return err
	}
	docs, err := item.e.settlementsOf(d, r)
	if err != nil {
		return err
	}
	transactions := len(docs.payments) + len(docs.creditNotes)
	if transactions > MaxLines && item.newChildren > 0 {
		return d.Refuse(tooManyError(item.e, transactions, "payments and credit notes"))
	}
	was, err := d.Before().Record(item.e.ID, r.ID)
	if err != nil {
		return err
	}
	keepsEntered := transactions == 0 && !item.e.correctsOpening(was, r)
	start, err := item.e.updateOpening(d, was, r, docs)
	if err != nil {
		return err
	}
	b := BalanceInput{
		Currency: currencyCode(item.e.value(r, field.Currency).Str()),
		Total:    item.e.value(r, field.Total),
		Void:     item.e.value(r, field.Status).Str() == "void",
	}
	if transactions == 0 && b.Total.IsNull() && !item.e.anyDerived(r, balanceFields) {
		return nil
	}
	b.Payments, b.Credits = start.with(docs)
	entered := func(name string) bool { return keepsEntered && item.e.hasEnteredValue(r, name) }
	var result Balance
	if !entered(field.Balance) {
		if result, err = b.Balance(); err != nil {
			return reject(d, item.e, r, err)
		}
	}
	if entered(field.PaymentStatus) {
		result = Balance{Balance: result.Balance}
		if status := item.e.value(r, field.PaymentStatus).Str(); !result.Balance.IsNull() && (status == "settled" || status == "credited") {
			result.Balance = times(result.Balance, 0)
		}
	}
	for i, v := range []crm.Value{result.Paid, result.Credited, result.Balance, crm.ChoiceValue(result.Status)} {
		if !entered(balanceFields[i]) {
			item.e.setDerived(d, r, balanceFields[i], v)
		}
	}
	return nil
}
