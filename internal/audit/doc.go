// Package audit is the witness of a node: a log of who looked at, wrote, exported
// or was refused what, when and by which way, that cannot be changed without a trace.
//
// # The log
//
// An [Entry] is a line of JSON, and these lines are the leaves of a Merkle tree
// (RFC 9162 §2.1). The [Head] of the tree, its size and root hash, stands for every
// entry and their order. The node signs a head every few minutes: a checkpoint.
// Whoever keeps heads elsewhere finds any entry that was edited, removed, moved or
// cut off since ([Verify]), and a [Proof] shows to somebody who has nothing but
// the certificate of the cluster that an entry was in the log. A node that was told heads of
// the log can co-sign it.
//
//	log, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
//	err = log.Add(entry)   // in the log within a second: lists, searches
//	err = log.Write(entry) // on the disk when it returns: writes, exports
//
// # Promises
//
//   - An entry that [Log.Write] has taken survives a power cut. [Open] cuts off
//     only what was not finished, and says so in the log. One that is damaged, or shorter
//     than its last checkpoint, it keeps beside the new log that it begins.
//   - Who cannot be put on record is not served: if the disk takes nothing, Write
//     fails at once and Add after [MaxLate].
//   - After a failure every byte that was not synced is written again, so that the
//     log goes on when the disk does.
//
// The files are described in docs/format.md. A [Log] is safe for concurrent use;
// those who write at one time share one fsync. [Read], [Verify] and [Prove] only read
// files, and may do so while the node runs. No goroutine stays between calls, but
// for the timer of entries that are late, which [Log.Close] ends.
package audit
