//go:build !linux

package jobs

import "math"

// FreeBytes reports unlimited space on this platform. Writes fail when the disk is full.
func FreeBytes(string) (int64, error) { return math.MaxInt64, nil }

func isFull(error) bool { return false }
