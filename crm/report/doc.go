// Package report groups and aggregates records from in-memory columns.
//
// A [Report] defines what to compute, and [Parse] reads one from text:
//
//	groups    account.billing_address.country, order_date:month
//	measures  count, sum(quantity*unit_price*(1-discount/100)) as revenue
//
// [Tables] holds the columns that reports need, one table per entity. The owner of the records fills them
// once and keeps them up to date:
//
//	for _, e := range tables.Extend(def.Needs()) {
//		// tables.Put(e.ID, r.ID, r.Value) for every live record r of e
//	}
//	result, err := tables.Run(def)
//	// later, for each change: tables.Put(...) or tables.Delete(...)
//
// Columns are derived data and can be rebuilt. Text is dictionary-encoded, and numbers and times are
// int64. A link is the row number of its target, so a field one link away is read without a join table or
// a copy.
//
// # Groups
//
// Dates and instants are grouped by the report's [Calendar]. Text is grouped as filters compare it, so
// "Berlin" and "BERLIN" are one group, which is shown with its most common spelling.
//
// # Arithmetic
//
// Sums and products are exact decimals: scales are added for * and aligned for + and -. Values that
// overflow 64 bits are computed with math/big. Averages are rounded half to even to 6 decimal places.
// Other results are rounded, half to even, only if a crm.Value cannot hold them: to 9 decimal places, or
// fewer if the digits do not fit in 64 bits. It is an error if the integer part does not fit. A missing
// value makes its expression null, and every measure ignores nulls.
//
// # Currencies
//
// Amounts in different currencies are never added. A report with a money measure gets a "currency" column
// after its groups, and records without an amount fall in the group with no currency. A record with
// amounts in several currencies is excluded and counted in [Result.MixedCurrencies].
//
// # Concurrency
//
// Calls to Run may be concurrent. Extend, Put and Delete need exclusive access to the Tables. The package
// starts no goroutines.
package report
