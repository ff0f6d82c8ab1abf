// Package dedupe detects duplicate accounts, contacts and leads. [Compare] scores two records and gives
// the reasons, [Find] returns the duplicate candidates for one record, and [Scan] finds all candidate
// pairs.
//
// Results depend only on the records, so replicas and masters agree.
package dedupe
