package sandbox

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// A Group limits the total memory of the processes of its modules. Above the limit, it evicts idle processes and then
// busy ones, the largest first. The zero value has no limit. It is safe for concurrent use.
type Group struct {
	MaxMemory int // bytes

	mu    sync.Mutex       // guards sizes and the users of each module
	sizes map[*process]int // bytes, as last measured
}

var errEvicted = &Failure{Cause: "the organization's plug-ins together exceeded their memory limit"}

// use marks m as busy until done is called.
func (g *Group) use(m *Module) (done func()) {
	add := func(n int) {
		g.mu.Lock()
		defer g.mu.Unlock()
		m.users += n
	}
	add(1)
	return func() { add(-1) }
}

// enforceLimit measures a process that may have grown, and evicts processes until the rest fit.
func (g *Group) enforceLimit(grown *process) {
	if g.MaxMemory == 0 {
		return
	}
	size := grown.memory()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.sizes == nil {
		g.sizes = map[*process]int{}
	}
	if g.sizes[grown] = size; g.fits() {
		return
	}
	for p := range g.sizes {
		g.sizes[p] = p.memory() // it may have shrunk while it was idle
	}
	for !g.fits() {
		victim := slices.MinFunc(slices.Collect(maps.Keys(g.sizes)), g.evictionOrder)
		victim.module.wasEvicted.Store(true)
		_ = victim.stop(errEvicted)
	}
}

// fits forgets the processes that have ended, and reports whether the others are within the limit.
func (g *Group) fits() bool {
	maps.DeleteFunc(g.sizes, func(p *process, _ int) bool { return p.failure.Load() != nil })
	total := 0
	for _, size := range g.sizes {
		total += size
	}
	return total <= g.MaxMemory
}

func (g *Group) evictionOrder(a, b *process) int {
	idleFirst := cmp.Compare(min(a.module.users, 1), min(b.module.users, 1))
	return cmp.Or(idleFirst, cmp.Compare(g.sizes[b], g.sizes[a]))
}
