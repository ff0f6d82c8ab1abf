// Package rebase derives a replica's overlay from its outbox.
//
// The overlay holds the records as the pending mutations leave them. It must equal the result of running
// [decide.Decide], the function that the masters run, on each mutation of the outbox in Seq order over the base. There
// are three ways to keep it so:
//
//   - [Rebaser.Decide] and [Rebaser.Add] extend it with a new mutation.
//   - [Rebaser.Rebuild] decides the whole outbox again.
//   - An [Incremental] decides only the mutations that a change of the base may affect. It finds them by their
//     dependency keys, which record what each decision read and wrote.
//
// The package works inside its caller's transactions and has no locks. Its types are not safe for concurrent use.
package rebase
