// Package privacy handles data subject access and erasure requests.
//
// A person is a contact or a lead, together with all related records. [Find] looks a person up by email
// address, phone number, name or ID. [CollectPersonData] collects the related records.
// [PlanErasure] determines what an
// erasure removes and what it retains, why and until when. [Plan.Requests] turns that plan into edits.
// Package crm does the rest when the masters commit those edits and each node applies them.
//
//	found, err := privacy.Find(records, "anna@example.com")
//	person, err := privacy.CollectPersonData(records, found...)
//	plan, err := privacy.PlanErasure(person, rules, today)
//
// The package is a pure function of the records: it has no I/O, clock or goroutines of its own.
package privacy
