// Package syncserver is the server side of the sync protocol. It evaluates a replica's Hello, sends the
// replica committed changes, and receives its edits. It runs on masters, and on any other node that holds
// committed records.
//
//	Push → intake → Upstream … store → Feed → outflow → Batch
//
// A server passes anything that it cannot decide to its [Upstream]: the Raft node on the leader, and a
// [Link] to an upstream node elsewhere. [Server.ServeLink] is the other end of a Link.
//
// A [SessionMachine] is the I/O-free state machine of one session. It has four independent components: an
// intake (inbound pushes), an outflow (outbound batches), a progress (the replica's cursor and clock offset) and a
// sessionTimer (idle timeout and maximum age). [Server.Serve] runs the same components in goroutines over
// a connection.
//
// # Invariants
//
//   - A final batch moves a replica from one exact prefix of the committed order to another. The feed
//     never waits for the replica's edits.
//   - A mutation is resubmitted, with the same bytes, until its outcome is known.
//   - A replica never moves backward: a node serves it only after catching up to the replica's cursor.
//   - The output of a SessionMachine depends only on the store, the injected clock and randomness, and the
//     frames it received.
//
// # Concurrency
//
// A session has four goroutines: receive, push, feed and watch. receive never sends, so two peers with
// full buffers cannot deadlock. Each component belongs to one goroutine, except progress, which session.mu
// protects.
//
// Lock order: Server.mu, then session.mu; Link.mu, then linkConn.mu. MembershipCache.mu is a leaf. Nothing
// blocks while holding one of them.
package syncserver
