// Package clustertest runs whole clusters of masters and replicas over a simulated WAN in virtual time. It
// supports text scripts with inline expected output, and random histories.
//
// A script has one command per line. Each command is followed by its output, on lines that begin with a
// bar:
//
//	cluster branches=lisbon,porto rtt=80ms
//	create lisbon account/acme name="Acme" territory=key-accounts
//	| saved local
//	converge
//	| converged
//	show porto account/acme name
//	| name=Acme
//
// Records are named entity/alias. Nodes are named m1, m2, … (masters), hq (the current leader) or after
// their site. [Commands] lists the available commands. A command that fails prints its error, with IDs
// replaced by aliases. The output never depends on which master wins an election.
//
// [Run] and [History] must be called inside a testing/synctest bubble.
package clustertest
