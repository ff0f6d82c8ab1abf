// Package placement says where nodes should stand. A [Problem] has the places where people work, the sites
// where nodes may stand, the round trips between them, what a site costs and what waiting costs. [Solve] returns
// the [Plan] that costs least, with a bound that no plan can be below: the gap between the two is proved, also
// when time ran out. [Voters] places the masters.
//
// The method is branch and bound over a Lagrangian relaxation, after Geoffrion (1974) and Erlenkotter (1978),
// with swaps for good plans early. It solves the p-median and the uncapacitated facility location problem, so
// that the published optima of Beasley's OR-Library test it.
//
// The package is pure: it measures nothing and moves nothing.
package placement
