// Package app is the application layer: the only way to read or write on behalf of a caller.
//
// The HTTP API, the portal, imports, sign-in and scheduled work all enter at [App.Read] and [App.Write], so the
// same edit passes the same checks regardless of how it arrives and which kind of node receives it. The layer
// sees a replica or a master only as a [Node].
//
// Checks here depend on the node or on the caller's session. An invariant that must hold for
// every writer belongs in package crm/decide, where the masters check it again.
//
// # Files
//
// The use cases are in the subpackages. This package holds what they share. In reading order:
//
//   - app.go, node.go, errors.go, metrics.go: the [App], the [Node] below it, and its errors and metrics.
//   - caller*.go: a [Caller], with their role, site, time zone and calendar, and work that runs later in their name.
//   - call*.go: a [Call], through which a use case reads records and builds an [Edit].
//   - read_*.go: finding records, saying how much of the data a result covers, and encoding records as JSON.
//   - write*.go: [App.Write]. write.go runs the steps in order, and each other file checks or completes one thing.
//   - field_*.go: validating and normalizing one kind of field.
//   - quota_*.go: the limits on files and on a hosted organization.
//   - audit*.go: what a call, a sent message or an export writes to the audit log.
//   - alert*.go: alerts in the review queue, notifications, and the input that channels have refused.
//   - mail.go: a node's mail configuration, and recipients.
package app
