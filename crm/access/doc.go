// Package access says what somebody may see and do: how far a role may read, create, edit,
// delete, export and reveal the records of an entity, and which of its fields it does not
// see or does not enter.
//
// Roles are records, of the entity "right". A user has the roles that the field roles of his
// record names, and who has two may what either may. [Of] makes of an actor his [Sight]: the
// schema without what is hidden from him, and a test of each record. A store.Reader with a
// sight shows nothing else, so what somebody may not see is not there, whichever way he asks.
// [Judge] judges edits by the same rights, in the branch and again with the masters' decision.
//
// It is a function of the records: no I/O, clock or goroutine of its own.
package access
