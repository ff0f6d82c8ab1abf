// Package kv is a durable, ordered key-value store in one bbolt file. Its caller names the buckets in a [Format].
// It knows nothing about records, and uses package crm only for errors.
//
// [Open] returns a [File], [File.Begin] a [Tx], and [Tx.Table] a bucket to read and write. The package adds the
// following to bbolt:
//
//   - An optional write-ahead log, with which a commit is one append and one sync (wal.go). Transactions read the
//     logged writes from memory (buffer.go) until a checkpoint moves them to bbolt (checkpoint.go, pace.go). A large commit
//     can bypass the log (direct.go).
//   - Packed buckets, which store many small rows in each value (packed.go).
//   - Recovery from a failed sync (sync_failure.go), and errors instead of panics on corrupt pages (corruption.go).
//   - Copying, replacing and compacting an open file (copy.go, swap.go), and erasing its free pages (wipe.go).
//   - Hooks for fault injection, which also document the order of writes and syncs (disk.go).
//
// # Concurrency
//
// A file has one writer and any number of readers. Close, Replace, Compact and Rewrite wait for open transactions
// and block new ones, so a transaction must never wait for a second one on the same file.
//
// Lock order: File.writerMu, File.swapMu, then bbolt's locks.
package kv
