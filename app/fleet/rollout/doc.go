// Package rollout carries a plan out on a running cluster.
//
// The plan and its [Progress] are fields of a record, so Raft replicates them, and whichever master leads goes on
// from there. Every edit of a rollout is guarded by the progress that it was decided on: that is the lock, and it
// fences a leader that was deposed. [Read] returns the [State]; a pure function compares it with the step that is
// next, and says what to edit or what to wait for; a [Runner] does the I/O. [State.Verify] compares what was predicted
// with what is measured.
//
// docs/design/0009-rollout.md has the arguments.
package rollout
