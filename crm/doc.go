// Package crm defines the domain's data and its encodings. Package crm/decide applies a mutation to records, and
// crm/catalog defines the business entities.
//
// It imports only package field and the standard library, and does no I/O: it has no clock, goroutine, file or
// socket, so a branch and the masters run the same functions and agree.
//
// # Files
//
// A file named x_y.go adds the topic y to x.go. In reading order:
//
//   - ids.go, error.go, limits.go, codec.go: identifiers, error codes, size limits and the binary encoding.
//   - value*.go: a [Value], and how it is parsed, printed, compared and indexed. fold.go normalizes text, and
//     localtime.go finds a user's date.
//   - schema*.go: an [Entity], its fields, and what they can declare.
//   - record*.go: a [Record], and the system cells that merges, imports, undos and erasures leave in it. stamp.go says
//     who set a cell, and row.go reads fields by name.
//   - request.go, mutation*.go, decision.go: an edit as a [Request], then a [Mutation], then a [Decision].
//   - view.go, consistency.go, lineage.go: the state that is read, how current it is, and its timeline.
//   - system*.go: the system entities. system.go lists them.
//   - signin*.go: where a user may sign in, and which revocations they have had.
package crm
