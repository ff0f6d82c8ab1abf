//go:build !linux || race

package sandbox

// residentBytes returns 0, which leaves the limit to the child's own check. With the race detector, most resident memory
// is the detector's.
func residentBytes(int) int { return 0 }
