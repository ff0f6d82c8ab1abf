// Package raftlog stores a master's Raft log in raft-wal ([Open]), and adds features that
// hashicorp/raft does not provide:
//
//   - [Checksummed] adds a checksum to every entry and verifies it on every read.
//   - [NewVerified] compares the stored log with what the leader wrote.
//   - [VoteStore] writes a vote atomically.
//   - [Compact] removes the bytes of dropped entries from the files, for erasure.
//
// It does not interpret entries.
package raftlog
