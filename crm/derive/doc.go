// Package derive is what the business does with its sales documents: quotes,
// orders, invoices and credit notes with their lines, and payments. [Rates] turn
// amounts into other currencies.
//
// [Document.Totals] is the arithmetic, of values alone. [Business] applies it to
// records, as part of the decision on a Mutation.
//
// # Rounding
//
// Numbers are exact until they become an amount. An amount is rounded to the minor
// unit of its currency (ISO 4217), half away from zero: that of each line, of the
// document's discount, and of the tax once a rate, over all that it is on. So the
// order of the lines does not matter, and the parts add up to the total:
//
//	subtotal − discount + freight + tax = total     prices without tax
//	subtotal − discount + freight       = total     prices with tax
package derive
