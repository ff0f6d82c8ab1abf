// Package store keeps records in two bbolt files.
//
// The base file ([Open], [DB], [Tx]) holds committed records and everything derived from them: index rows,
// search words, and each territory's feed and digest. Masters and replicas use the same format. A
// replica's base file can be deleted, because the masters send its contents again.
//
// The journal file ([OpenJournal], [Journal], [JournalTx]) exists only on replicas and cannot be rebuilt. It
// holds the node's identity, the mutations that the masters have not yet committed (outbox), the committed
// ones (tail), and the records with the pending mutations applied (overlay).
//
// Both files have a write-ahead log ([LogPaths]), which moves to bbolt in the background. [DB.UpdateDirect] bypasses it.
//
// A [Reader] merges the base and the overlay into the view that users see. Its lists share a cache of
// up to 16 MiB of records per base file.
//
// # Where to look
//
// Start with keys.go, which lists every bucket and its layout. Then follow a write from [Tx.Put] and a read from
// [Reader.Record]. A name with * is a group of files.
//
//	Opening and committing   db, tx, journal; file* is what both files share
//	Committed records        record*, schema, lineage, site, blob_owners
//	Derived from records     rows* and collate (indexes, words), feed, digest, count, history, event*
//	Replication state        node, outcome, idempotency, stage
//	Pending edits            journal*
//	Reading                  reader* (base and overlay), access* (permissions), subscribers
//	Queries                  list*, search*, recent, columns* (reports and lists)
//	Bulk loading             load, rebuild*
//	Corruption               check*, scrub, repair
//
// The layers below are separate packages:
//
//	internal/kv         transactions, the write-ahead log, checkpoints and compaction: all that makes a commit durable
//	internal/fulltext   splits values and queries into words
//	internal/checksum   protects stored values
//	internal/radix      sorts keys
//	boltfile            validates and bulk-writes the pages of any bbolt file
//
// # Invariants
//
// At every commit of the base file:
//
//   - A record is in the live or the dead bucket, never both, and has a row at its Stamp.Rev in its
//     territory's feed or tombstone_feed bucket.
//   - The index, word and root rows are exactly those required by the schema in the same file.
//   - A territory's digest matches its live records.
//
// [Tx.Check] verifies all of these in one pass. Scrub verifies checksums and digests incrementally while
// the file is in use. Values that cannot be recomputed have a checksum that is verified on every read from
// the file; a mismatch is a [crm.Error] with code corrupt.
//
// # Concurrency
//
// A file has one writer and any number of readers. Readers see a snapshot from the start of their
// transaction and block no other transaction. A Tx belongs to one goroutine. Close, Replace and Compact
// wait for open transactions and block new ones, so a transaction must never wait for a second one on the
// same file. Code that needs both files must begin the journal transaction first, so that any edit that
// has left the journal is already in the base.
package store
