// Package server assembles one Tradepost process: a data directory with an identity, a master or a
// replica, the HTTP server and gossip. It wires the lower packages together and contains no business
// logic.
//
// [Init] creates the data directory of a cluster's first master, and [Join] creates that of every other
// node. [Open] and [Node.Run] run the node. Package datadir describes the files, and package recovery
// restores them.
//
// Time, randomness, dialing and listening are fields of [config.Env], so that a whole cluster can run in
// one process over a simulated WAN.
//
// # Files
//
// Before a node runs:
//
//   - init.go, join*.go: creating the data directory, and downloading a new master's records.
//
// The [Node] has all its methods in node*.go. node.go opens, runs and closes it, and each node_x.go connects it to x.
// Its background tasks are types of their own:
//
//   - keys*.go: exchanging, checking and importing the keys for fields and gossip.
//   - lease*.go: a replica's offline lease, and revocations during a long catch-up.
//   - certrenewal.go: renewing the node's certificate.
//   - fleetsync*.go: exchanging health reports.
//   - desiredstate.go, rollout.go: draining and restarting the node on request, and rolling out a plan.
//   - blobs.go: replicating file content.
//   - lostdata.go: offering a branch's copies to masters that were restored.
//
// What other packages see of a node:
//
//   - api_*.go: the operator interfaces of package httpapi.
//   - hosted*.go: the node as one organization of package host.
//   - metrics*.go, startlink.go, backupfile.go: its metrics, the link to open after a start, and [SaveBackup].
//
// The packages diskcrypt, integrity, monitor and webcert hold the parts that do not depend on a Node.
package server
