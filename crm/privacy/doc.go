// Package privacy answers people who ask what is known of them, or want to be forgotten.
//
// A person is a contact or a lead, and all that is about them. [Find] looks for somebody by
// what they say of themselves, [About] gathers what is about them, [PlanOf] says what of that
// an erasure takes away and what stays, why and until when, and [Plan.Requests] makes it. The
// rest follows in package crm with the masters' decision, and in every node that applies it.
//
//	found, err := privacy.Find(records, "anna@example.com")
//	person, err := privacy.About(records, found...)
//	plan, err := privacy.PlanOf(person, rules, today)
//
// It is a function of the records: no I/O, clock or goroutine of its own.
package privacy
