// Package report groups, aggregates and lists records from in-memory columns.
//
// A [Report] defines what to compute, and [Compile] reads one from text:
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
// A set, such as tags, has a group for each element, and a null group for the records with none. A record can then
// be in several rows. Totals and windows count it once.
//
// A group can also be computed:
//
//	created_at:hour                         a [Cycle]
//	(today-due_date):30                     a number, optionally in ranges of a width
//	first(order_date, account):month        the month of the account's first record that passes the filter
//	since_first(order_date, account):month  the number of months from that one to the record's own
//
// # Measures
//
// A measure is a formula with +, -, *, / and percent(ratio) over aggregates and windows. The aggregates are
// count, count_distinct(group), percentile(x, 0 to 100), and count, sum, avg, min, max and median of x, which
// is a formula over fields, numbers, today, now and date("2026-12-31"). The arguments of each may end in
// "where filter". A window computes a measure m over the records of other rows:
//
//	overall(m, groups...)  all rows, or those that have these groups in common with the row
//	share(m, groups...)    m as a percentage of overall
//	running(m)             the rows up to this one on the axis, or else in the sort order of the last group
//	previous(m, n)         n periods earlier on the axis, or else before the report's period; n defaults to 1
//	change(m, n)           the percentage by which m differs from previous
//	retention(m)           m as a percentage of its value where since_first is 0
//
// The axis is the last group that has a [Bucket]. Windows are computed before Having, Top and Limit. A group or
// measure may end in "as name". Otherwise its column is named after its text.
//
// # Arithmetic
//
// Sums and products are exact decimals: scales are added for * and aligned for + and -. Values that
// overflow 64 bits are computed with math/big. Averages are rounded half to even to 6 decimal places.
// Other results are rounded, half to even, only if a crm.Value cannot hold them: to 9 decimal places, or
// fewer if the digits do not fit in 64 bits. It is an error if the integer part does not fit. A missing
// value makes its expression null, and every measure ignores nulls.
//
// A quotient of fields is rounded half to even to 9 decimal places. A formula over aggregates is computed
// exactly and rounded like an average; in it, a sum of no values is 0. Division by zero gives null.
//
// # Currencies
//
// Amounts in different currencies are never added. A report with a money measure gets a "currency" column
// after its groups, and records without an amount count under the currency of the others. If there are several
// currencies, they get rows with no currency. A record with
// amounts in several currencies is excluded and counted in [Result.MixedCurrencies].
//
// # Concurrency
//
// Calls to Run and List may be concurrent. Extend, Fill, Put and Delete need exclusive access to the Tables.
// The package starts no goroutines.
package report
