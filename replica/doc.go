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
// Lock order: commitQueue.writerToken, the journal transaction, the base transaction, Replica.mu.
// Replica.outboxDepthMu is locked before the journal transaction. No code waits for a file while it holds
// Replica.mu.
package replica
