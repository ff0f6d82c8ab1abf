// Package query parses the filter language, sort orders and field lists shared by lists, reports and
// workflow conditions.
//
// A filter is a subset of the Common Expression Language over the fields of one entity:
//
//	stage == "won" && amount >= 1000 && account.name.contains("acme") && !(status in ["open", "draft"])
//
// The operators are == != < <= > >= in && || ! and parentheses. The methods are contains, startsWith and
// endsWith, and has(field) means field != null. Literals are "text" or 'text', numbers, true, false, null,
// lists, date("2026-01-31") and timestamp("2026-01-31T10:00:00Z"). "red" in tags tests set membership. A
// path can name an address part (billing_address.city), follow up to two links (order.account.name), and
// join a reference table (account.demographics.income). A Boolean field is a condition by itself. Two fields
// can be compared (shipped_date > required_date).
//
// Two predicates depend on other records. exists(order, status == "open") is true if such an order links to
// the record; the filter is optional. segment("name") is true for the members of a segment. Both also apply
// to a linked record, as in account.exists(order). A filter holds each as a Boolean [Path].
//
// Literals are type-checked against the field at parse time, so [Expr.Match] cannot fail. Text is compared
// after case and accent folding (crm.FoldText), and phone numbers after normalization. The exception is
// equality (==, != and in) on an identifier, such as a unique field; see crm.Field.EqualityText. Amounts are compared by
// value (see [Options.Rates]): amount >= "1000 EUR", or amount >= 1000 in the company's currency.
// amount.currency == "EUR" selects one currency. A date that is
// compared with an instant stands for the start of that day in [Options.Zone].
//
// A field without a value equals only null: != is true for it and every other comparison is false. Empty
// text is null.
//
// The package uses no I/O, clock or goroutines. Parsed values are immutable and safe to share.
package query
