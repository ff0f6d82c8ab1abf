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
package server
