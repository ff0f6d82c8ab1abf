// Package dedupe finds records that stand for the same customer: the same account, contact
// or lead entered twice, in other words. [Compare] says how alike two records are and why,
// [Find] whom a new one resembles, and [Scan] who resembles whom among all.
//
// All of it is a function of the records: branches and masters come to the same answers.
package dedupe
