// Package placement computes where to run nodes. A [Problem] lists the client locations, the candidate
// sites, the round-trip times between them, the cost of each site and the cost of latency. [Solve] returns
// the cheapest [Plan] with a proven lower bound, so the optimality gap is known even after a timeout.
// [Voters] places the masters.
//
// The method is branch and bound over a Lagrangian relaxation, following Geoffrion (1974) and Erlenkotter
// (1978), with a swap heuristic to find good plans early. It covers the p-median and uncapacitated
// facility location problems, so it can be tested against the published optima of Beasley's OR-Library.
//
// The package is pure: it takes no measurements and changes no nodes.
package placement
