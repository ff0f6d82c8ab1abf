//go:build !linux

package jobs

import "math"

// FreeBytes is not known here: the disk itself refuses what does not fit.
func FreeBytes(string) (int64, error) { return math.MaxInt64, nil }

func isFull(error) bool { return false }
