// Package fsm computes the masters' committed state from a log of entries. It starts no goroutines and does not use
// the network, so the simulator runs the same code as package raftnode.
//
// [Open] opens the database, [FSM.Apply] evaluates an [Entry], and [FSM.Flush] makes the effects durable and visible.
//
//   - entry.go has the entries and their encoding, and evaluate.go dispatches them.
//   - push.go applies mutations: it checks the sender (directory.go) and its hash chain, calls decide.Decide, and
//     writes the result.
//   - dryrun.go has the [DryRunner], with which the leader finds mutations that crash a master before it logs them.
//   - statehash.go detects that masters have diverged.
//   - raftstate.go stores Raft's configuration and installs snapshots.
//   - fork.go starts a new timeline in a restored database.
//
// # Invariants
//
//   - The committed state is a function of the log. It does not depend on clocks, randomness or map order.
//   - The index of the last applied entry is written in the same transaction as the entry's effects.
//   - A mutation is applied once, no matter how often it is submitted.
//
// Lock order: FSM.mu, then FSM.stateMu.
package fsm
