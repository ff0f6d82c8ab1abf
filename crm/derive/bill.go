package derive

import (
	"math/big"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Bill is what an invoice's balance follows from.
type Bill struct {
	Currency string // ISO 4217; "": that of its amounts
	Total    crm.Value
	Void     bool // nothing is owed
	Payments []crm.Value
	Credits  []crm.Value // totals of credit notes
}

// A Balance says what is left of an invoice.
type Balance struct {
	Paid     crm.Value
	Credited crm.Value
	Balance  crm.Value // below zero where too much was paid; Null if the total is not known
	Status   string    // open, partly_paid or settled; "" if the total is not known
}

// Balance returns what is left. The error is that of [Document.Totals].
func (b *Bill) Balance() (left Balance, err error) {
	currency, err := common(b.Currency, b.Total)
	for _, amounts := range [][]crm.Value{b.Payments, b.Credits} {
		if err == nil {
			currency, err = common(currency, amounts...)
		}
	}
	if err != nil {
		return left, err
	}
	s := summing{currency: currency, digits: int(MinorDigits(currency))}
	paid, credited, owed := s.sum(b.Payments), s.sum(b.Credits), s.round(exact(b.Total))
	if b.Void {
		owed.SetInt64(0)
	}
	rest := new(big.Int).Sub(owed, paid)
	rest.Sub(rest, credited)
	left = Balance{Paid: s.value(paid), Credited: s.value(credited), Balance: s.value(rest), Status: "partly_paid"}
	switch {
	case b.Total.IsNull() && !b.Void:
		left.Balance, left.Status = crm.Value{}, ""
	case rest.Sign() == 0, rest.Sign() != owed.Sign():
		left.Status = "settled"
	case rest.Cmp(owed) == 0:
		left.Status = "open"
	}
	return left, s.err
}

func (s *summing) sum(amounts []crm.Value) *big.Int {
	sum := new(big.Int)
	for _, v := range amounts {
		sum.Add(sum, s.round(exact(v)))
	}
	return sum
}
