// Package atlas knows the world's cities and the round-trip times between them. [Find] resolves a name to
// one of about 24,000 cities, and [RTT] returns a measured or estimated round-trip time for any two. The
// tables are embedded and are parsed on first use; see NOTICE for their sources.
package atlas

//go:generate go run gen.go ../../../../shared/data
