// Package probe measures the WAN from one node, counts what its clients ask of it, and gathers what the other nodes
// have measured and counted.
//
// A [Prober] works in rounds. In each it sends a train of echoes to the few peers that it has not probed for longest,
// by TCP and by UDP, so that what a round costs does not grow with the fleet. Then it hands its report to the node
// above, or to the other masters. So masters know all; a branch fetches the rest when somebody asks it.
//
// Nothing here goes through Raft, and no edit, right or election depends on it. docs/wan.md has the traffic budget,
// docs/protocol.md the conversation.
package probe
