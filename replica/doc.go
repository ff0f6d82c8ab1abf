// Package replica implements a branch node. It serves reads from its own two files, accepts edits online
// and offline, and keeps one session with a master to send edits and receive committed changes.
//
// An edit takes this path:
//
//	Commit → journal (outbox, overlay) → push → master … feed → pull → base → rebase → readers
//
// [Open] opens the files, after which [Replica.Read] and [Replica.Commit] work. [Replica.Run] owns every
// goroutine and returns when its context ends. A single goroutine can do the same work without Run:
// [Replica.Hello], [Replica.StartSession] and [SessionState] implement a session without a connection, and
// [Replica.Maintain] purges data and recovers a corrupt journal. A SessionState has three independent
// parts, which Run divides among its goroutines. The first applies batches to the base file (the committed
// records), the second produces outgoing frames, and the third tracks unanswered requests.
//
// # Invariants
//
//   - A Receipt means that the mutation is in the journal and fsynced.
//   - A mutation leaves the outbox only when the feed reports it as committed. A master's acknowledgement
//     (Pushed) is kept only in memory, so a new session resumes from the position that the master reports.
//   - The base always holds a prefix of the master's history. It advances in one transaction, which also
//     stores the cursor and the highest committed Seq. It commits only if every territory's digest matches
//     the master's.
//   - The overlay is derived by running [decide.Decide] on the outbox over the base, in Seq order. Open
//     recovers from a crash between the base transaction and the journal transaction.
//   - The cursor never decreases within a timeline.
//
// # Parts
//
// A Replica is the public API (read.go, write.go, status.go, cluster.go, driver.go, maintain.go, scrub.go and
// check.go) over the following parts. Each depends only on parts above it; newReplica connects them.
//
//	state       the position and the link to the upstream    state.go, position.go, link.go
//	files       transactions on both files, and the overlay  files.go, overlay.go, internal/rebase
//	dialer      the permitted upstreams, and transports      dialer.go
//	selector    the choice of upstream                       internal/upstream
//	repairer    known corruption and pending repairs         repairer.go, repair_pending.go
//	outbox      statistics and recovery of pending edits     outbox.go, salvage.go
//	copyStore   records that a restore may have lost         copies.go
//	committer   group commit of local edits                  commit*.go
//	purger      removal of revoked and erased data           purge*.go
//	announcer   edits of the node's own record               announce.go
//	applier     the feed, from batches to the base           pull*.go, stage.go, change*.go, losses.go
//	handshaker  Hello, Welcome, restores and rollbacks       handshake.go, timeline.go, renumber.go, tail.go
//	relay       serving downstream nodes                     relay.go
//	connector   one session after another                    connector*.go, session*.go, push.go
//
// A part reaches those below it only through wakeups and the callback that disconnects downstream nodes.
//
// # Lock order
//
//  1. commitQueue.writerToken
//  2. outbox.updateMu
//  3. the journal transaction
//  4. repairer.loadMu
//  5. the base transaction
//  6. copyStore.mu, or session.mu
//  7. state.mu
//  8. repairer.mu
//  9. outbox.mu
//  10. the Selector's lock
//
// No code waits for a file while it holds state.mu or a later lock. A timeline switch is the exception to the order of
// the transactions: files.updateBoth begins the base's first, and a readBarrier hides the time between the commits.
package replica
