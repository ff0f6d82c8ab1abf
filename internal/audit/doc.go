// Package audit implements a node's tamper-evident audit log. It records reads, writes, exports and denied
// requests, with the actor, the time and the route or command.
//
// # The log
//
// Each [Entry] is a line of JSON, and the lines are the leaves of a Merkle tree (RFC 9162 §2.1). The tree
// [Head] (size and root hash) commits to every entry and their order. Every few minutes the node signs the
// tree head, which makes a checkpoint. With tree heads stored elsewhere, [Verify] detects entries that
// were later edited, removed, reordered or truncated. A [Proof] shows that an entry was in the log, and
// can be checked with only the cluster's CA certificate. A node that has received the log's tree heads can
// co-sign the proof.
//
//	log, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
//	err = log.Add(entry)   // durable within a second: lists, searches
//	err = log.Write(entry) // durable on return: writes, exports
//
// # Copies at the masters
//
// A [Reader] divides a log into signed excerpts, which a master stores in its [Archive]. A [Searcher] reads a node's
// own log together with its archive.
//
// # Guarantees
//
//   - An entry accepted by [Log.Write] survives a power failure. [Open] truncates only incomplete writes,
//     and logs that it did. If the log is corrupt or shorter than its last checkpoint, Open quarantines it
//     and starts a new one.
//   - A request that cannot be audited is not served. If disk writes fail, Write fails immediately and Add
//     fails after [MaxFlushDelay].
//   - After a failure, every unsynced byte is written again, so the log resumes when the disk recovers.
//
// docs/internals/storage-format.md describes the files. A [Log] is safe for concurrent use, and concurrent writers share one
// fsync. [Read], [Verify] and [Prove] only read files and are safe while the node runs. The only
// background work is the flush timer, which [Log.Close] stops.
package audit
