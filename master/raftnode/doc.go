// Package raftnode replicates the log of package fsm among the masters, using hashicorp/raft. It owns a master's
// database, Raft log and Raft port, and stops the master when its files cannot be trusted.
//
// Call [Open], [Node.Run] and [Node.Close], in that order. [Node.Propose] appends an entry. A read of [Node.DB] after
// [Node.AwaitReadIndex] is linearizable.
//
//   - Writing: propose.go, raftfsm.go (when applied entries are committed) and commitnotice.go.
//   - Reading: state.go and readindex.go.
//   - The Raft configuration: servers.go, and followers.go for the health of its members.
//   - The network: stream.go has the connections, peerfilter.go rejects removed masters, transport.go carries Raft's
//     RPCs, and request.go carries other requests.
//   - Copying the database: snapshot.go and install.go for a master that lags, seed.go and seedcopy.go for one that joins.
//   - Integrity: guardedlog.go, watchdog.go and statepoll.go detect faults, and quarantine.go acts on them.
//   - Erasure of old data: erase.go.
//
// Raft applies entries in one goroutine. Readers see them once they are committed to the database, which takes about
// 20 ms at most unless there is a backlog. [Node.Fail] may take Node.mu while the state machine's lock is held, so
// nothing calls the state machine while holding Node.mu.
package raftnode
