// Package officeplan plans the placement of nodes from a list of offices, without a cluster. [Read] parses
// the list, [Make] computes the frontier of cost and latency and recommends a point on it, and
// [Plan.Bind] turns the result into a rollout plan for a running cluster. The package does no I/O.
package officeplan
