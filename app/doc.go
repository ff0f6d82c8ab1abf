// Package app is the application layer: the only way to read or write on behalf of a caller.
//
// The HTTP API, the portal, imports, sign-in and scheduled work all enter at [App.Read] and [App.Write], so the
// same edit passes the same checks regardless of how it arrives and which kind of node receives it. The layer
// sees a replica or a master only as a [Node].
//
// Checks here depend on the node or on the caller's session. An invariant that must hold for
// every writer belongs in package crm/decide, where the masters check it again.
package app
