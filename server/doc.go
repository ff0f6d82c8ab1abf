// Package server is one Tradepost process: a directory with an identity, a master
// or a replica over it, the HTTP server in front and gossip beside. It ties the
// packages below together and decides nothing itself.
//
// A directory is made by [Init] (the first master of a cluster) or [Join] (every
// other node) and run by [Open] and [Node.Run]. Package datadir describes its files,
// and package recovery restores it.
//
// Time, randomness, dialling and listening are fields of [config.Env], so that a whole
// cluster runs in one process over a simulated WAN.
package server
