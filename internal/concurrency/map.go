package concurrency

import (
	"sync"
	"sync/atomic"
)

// A Map is a [sync.Map] for the fields of widely imported types. The compiler generates the generic implementation
// of sync.Map again for each package that can reach it through fields or method signatures, and a Map hides it.
// The zero value is empty and ready.
type Map struct{ syncMap atomic.Value }

func syncMapOf(m *Map) *sync.Map {
	if m.syncMap.Load() == nil {
		m.syncMap.CompareAndSwap(nil, new(sync.Map))
	}
	return m.syncMap.Load().(*sync.Map)
}

// Load is [sync.Map.Load].
func (m *Map) Load(key any) (any, bool) { return syncMapOf(m).Load(key) }

// Store is [sync.Map.Store].
func (m *Map) Store(key, value any) { syncMapOf(m).Store(key, value) }

// LoadOrStore is [sync.Map.LoadOrStore].
func (m *Map) LoadOrStore(key, value any) (any, bool) { return syncMapOf(m).LoadOrStore(key, value) }

// Swap is [sync.Map.Swap].
func (m *Map) Swap(key, value any) (any, bool) { return syncMapOf(m).Swap(key, value) }

// CompareAndDelete is [sync.Map.CompareAndDelete].
func (m *Map) CompareAndDelete(key, old any) bool { return syncMapOf(m).CompareAndDelete(key, old) }
