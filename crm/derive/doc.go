// Package derive computes the derived fields of quotes, orders, invoices, credit notes, their lines and
// payments.
//
// [Document.Totals] does the arithmetic on plain values. [Business] applies it to records while a mutation
// is decided.
//
// # Rounding
//
// Intermediate results are exact. Amounts are rounded half away from zero to the minor unit of the
// currency (ISO 4217). Each line amount and the document discount are rounded, and tax is rounded once per
// rate. The order of the lines therefore does not matter, and the parts add up to the total:
//
//	subtotal − discount + freight + tax = total     prices exclude tax
//	subtotal − discount + freight       = total     prices include tax
package derive
