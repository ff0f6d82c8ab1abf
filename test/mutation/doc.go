// Package mutation injects bugs into Tradepost to check that its tests detect them. Each [Mutant] replaces one
// snippet in one function, and names the test that must then fail. Random seeds of the simulator must also find
// the mutants of the replication core.
//
// All mutants are compiled into one [Build], using go's -overlay flag, and an environment variable selects one of
// them at run time. See Untch, Offutt and Harrold, "Mutation analysis using mutant schemata" (1993).
package mutation
