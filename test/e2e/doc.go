// Package e2e runs crash tests on real processes. Its tests build the tradepost binary, run masters and
// replicas on loopback, and kill them with SIGKILL during a write loop. They then verify that no
// acknowledged edit is missing and that none was applied twice.
//
// A [CrashRun] is one crash test, of configurable length. Its [Worker]s make edits on every node, and each
// keeps a [Tally]. A [Pacer] limits the number of edits per kill, [Stats] holds the measurements, and
// [Result] is the outcome of the final verification.
//
// SIGKILL stops a process but not the machine, so unsynced writes
// survive it. These runs therefore show that recovery is correct from any point, but not that every write
// was synced.
package e2e
