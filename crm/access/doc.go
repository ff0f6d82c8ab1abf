// Package access implements authorization: which records of an entity a role may read, create, edit,
// delete, export, reveal and import, and which fields are hidden or read-only.
//
// A role is a set of permission records. A user has the roles listed in the roles field of the user
// record, and gets the union of their permissions. [Of] returns an actor's [Scope]: the schema without
// hidden entities and fields, and a filter for records. A store.Reader with a scope returns nothing
// outside it, on any query path. [Authorize] checks edits against the same permissions, first at the
// branch and again when the masters decide.
//
// Results depend only on the records. The package has no I/O, clock or goroutines.
package access
