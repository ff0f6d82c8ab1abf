// Package discovery says which nodes serve a client, and in which order he tries them.
//
// What a node serves, whether it is drained and where clients reach it stands in its record: the
// masters decide it and every node holds it, so any node answers, also while it is cut off. [NodeOf]
// reads that state, a [Change] writes it, and [Fleet.Nearest] orders it. What gossip says is a [Hint]:
// it moves a node within the order, and neither adds nor removes one.
//
// The package does no I/O. docs/design/0008-discovery.md has the arguments.
package discovery
