// Package sim is a deterministic simulator that runs a whole cluster in one goroutine: masters that share
// an ordered log, replicas, their disks, clocks and network links, and users. A run depends only on its
// seed, so every failure can be reproduced.
//
// [Generate] creates a [Script] of edits and faults from a seed. [Template.Play] runs it and records a
// [History]. [Invariants] check the history. The simulator drives the product
// through the same injection points that production uses: the clock, randomness, session frames, log
// entries and disk hooks.
//
// The store and its files, the FSM, the decision logic, both sides of a session and the frame codec are
// real. Sockets, fsync and Raft are simulated. The simulated log gives the FSM exactly the guarantees of
// Raft and no more.
//
// Scripts also contain business operations that collide; see scenarios. The checkers of I27 to I30 state what
// must hold for them without using the product's own rules.
//
// A check accepts a violation only through one of the [Exemptions], which a sweep counts and caps.
//
// # Network model
//
// Sessions use TLS over TCP, so frames within a connection arrive in order and at most once. Reordering,
// duplication or corruption ends the connection before such a frame is read, so simulated links preserve
// order too. The remaining faults are simulated:
//
//   - A connection stalls, breaks or becomes half-open.
//   - Its in-flight frames arrive after the node has opened a new connection, to the same server or
//     another one.
//   - An edit is pushed through one master while another master is still committing it.
//   - A Hello is validated, and its disk admitted, after the sender has connected elsewhere.
//   - A server briefly receives frames on a session that has been replaced, as its goroutines can in
//     production. A branch never does, because it starts a new session only after all goroutines of the
//     previous one have ended.
//
// # Determinism
//
// Two runs of a script produce the same [Trace]. The trace must not depend on map order, the wall clock or
// bbolt's page placement, which differ between runs. Randomness is split by concern (see rngSet), so that
// adding a draw in one place does not change the others.
package sim
