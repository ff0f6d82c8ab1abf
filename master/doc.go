// Package master implements the master cluster: a few nodes that use Raft to agree on the order of all
// edits, and replicate the results to the branches.
//
// [Open] opens the files and starts Raft. [Master.Run] owns every goroutine and returns when its context ends.
// An edit passes through a master like this:
//
//	committer, or a replica's session → upstream → (links, on a follower) → leaderHandler
//	leaderHandler → raftnode → fsm → decide.Decide → store → sessions → replicas
//
// Package fsm computes the committed state from a log of entries, raftnode replicates that log, and raftlog stores
// it. Package autopilot assesses the masters' health, and syncserver runs the replicas' sessions.
//
// # Parts
//
// A [Master] consists of parts that each own their state, and share only a base. master.go connects them, and
// serve.go routes connections to them.
//
//   - committer turns this master's own edits into mutations: committer.go, batch.go, gather.go.
//   - upstream routes requests to the leader, where leaderHandler serves them: upstream.go, links.go, leader.go.
//   - reader serves reads at each consistency level: read.go.
//   - membership lists nodes (membership.go, peers.go), changes their records (jointoken.go, suffrage.go, removal.go,
//     noderecord.go), checks that a change is safe (health.go, quorum.go) and applies it to Raft (reconcile.go).
//   - joinServer issues certificates: join.go, renew.go.
//   - liveness and progress track each node's last contact and cursor: liveness.go, progress.go, trim.go.
//   - leaseSigner signs the replicas' offline leases: lease.go.
//
// The other files have operations on the whole master, such as bootstrap.go, backup.go, restore.go and upgrade.go.
//
// # Invariants
//
//   - A replica whose disk is missing its own latest committed edit gets a new incarnation before it can
//     push, and every older copy is fenced.
//   - A join token admits one node. One decision consumes the token and assigns the node ID.
//
// links.mu, reports.mu, lag.mu and assessment.mu are leaf locks: nothing blocks while holding one.
package master
