// Package mutation injects bugs into Tradepost to check that its tests detect them. Each [Mutant] replaces
// one snippet in one file at build time, using go's -overlay flag, and names the test that must then fail.
// A snippet that does not occur exactly once in its file is an error, which keeps the table in sync with
// the code.
//
// Mutation testing is described by DeMillo, Lipton and Sayward in "Hints on test data selection" (1978).
package mutation
