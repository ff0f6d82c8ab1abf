package derive

import (
	"math/big"

	"github.com/tradepost-crm/tradepost/crm"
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
	Status   string    // open, partly_paid or settled; "" if the total is unknown
}

// Balance computes the outstanding balance. It returns the same errors as [Document.Totals].
func (b *BalanceInput) Balance() (result Balance, err error) {
	currency, err := commonCurrency(b.Currency, b.Total)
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
	case b.Total.IsNull() && !b.Void:
		result.Balance, result.Status = crm.Value{}, ""
	case rest.Sign() == 0, rest.Sign() != owed.Sign():
		result.Status = "settled"
	case rest.Cmp(owed) == 0:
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
