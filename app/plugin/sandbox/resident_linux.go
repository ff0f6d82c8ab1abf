//go:build !race

package sandbox

import (
	"fmt"
	"os"
)

// residentBytes returns the private memory of a process, or 0 if it has ended.
func residentBytes(pid int) int {
	var size, resident, shared int
	pages, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	_, _ = fmt.Sscan(string(pages), &size, &resident, &shared)
	return (resident - shared) * os.Getpagesize()
}
