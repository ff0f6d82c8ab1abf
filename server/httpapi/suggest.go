package httpapi

import (
	"maps"
	"slices"
)

// names returns the sorted keys of m.
func names[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
