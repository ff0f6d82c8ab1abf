// Package planfile defines the format of placement plans, and the view of a cluster that they apply to. It does not
// link the solver; package planner generates the plans.
package planfile
