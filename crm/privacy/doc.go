// Package privacy handles data subject access and erasure requests, and retention rules.
//
// [Find] looks up contacts and leads, and [Identify] turns them into a [Person]. [Person.Search] returns the records
// that the person owns and the mentions of them in other records. [Data.Export] discloses that result, and [PlanErasure]
// says what an erasure removes from it, and what remains and why.
//
//	found, err := privacy.Find(records, "anna@example.com")
//	person, err := privacy.Identify(records, found...)
//	data, err := person.Search(records, privacy.SearchOptions{})
//	plan, err := privacy.PlanErasure(data, today)
//
// The package is a pure function of the records: it has no I/O, clock or goroutines of its own. See
// docs/internals/design/0062-erasure.md.
package privacy
