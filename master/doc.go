// Package master implements the master cluster: a few nodes that use Raft to agree on the order of all
// edits, and replicate the results to the branches.
//
// An edit passes through a master like this:
//
//	session → upstream → propose → Raft → FSM.push → decide.Decide → store
//	             ↘ syncserver.Link to the leader, on a follower
//	store → commit to bbolt → session → replica
//
// [Open] opens the files and starts Raft. [Master.Run] owns every goroutine and returns when its context
// ends. The [FSM] (entry.go, fsm.go, evaluate.go) computes the committed state from a log of entries. The
// raftNode (raft.go, raftfsm.go, snapshot.go, transport.go, watchdog.go) replicates that log among the
// masters, and package raftlog stores it. The Master serves replicas and other masters (upstream.go,
// package syncserver), joining nodes (join.go), and local readers and writers (read.go, committer.go,
// changes.go).
//
// # Invariants
//
//   - The committed state is a function of the Raft log. It does not depend on clocks, randomness or map
//     order.
//   - The index of the last applied entry is written in the same database transaction as the entry's effects.
//   - A mutation is applied once, no matter how often it is submitted.
//   - A replica whose disk is missing its own latest committed edit gets a new incarnation before it can
//     push, and every older copy is fenced.
//   - A join token admits one node. One decision consumes the token and assigns the node ID.
//
// # Concurrency
//
// Raft applies entries in one goroutine. Readers see them once they are committed to the database, at most about
// 20 ms later.
//
// Lock order: FSM.mu, then FSM.stateMu. links.mu, reports.mu and lag.mu are leaf locks: nothing blocks while
// holding one.
package master
