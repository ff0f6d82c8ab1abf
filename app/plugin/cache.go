package plugin

import (
	"sync"

	"github.com/tradepost-crm/tradepost/app/plugin/sandbox"
)

// A moduleCache holds compiled modules by the hash of their package.
type moduleCache struct {
	engine sandbox.Engine

	mu     sync.Mutex // guards byHash and the users of each module
	byHash map[string]*cachedModule
}

type cachedModule struct {
	compile func() (*sandbox.Module, error) // compiles on the first call; concurrent calls wait for it
	module  *sandbox.Module                 // set by compile
	users   int
}

// acquire returns a module that stays open until it is released. It calls load if the package is not cached.
func (c *moduleCache) acquire(hash string, load func() ([]byte, error)) (*cachedModule, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var pkg []byte
	if c.byHash[hash] == nil {
		c.mu.Unlock() // load may wait for the network
		loaded, err := load()
		c.mu.Lock()
		if pkg = loaded; err != nil {
			return nil, err
		}
	}
	m := c.byHash[hash]
	if m == nil {
		m = new(cachedModule)
		m.compile = sync.OnceValues(func() (*sandbox.Module, error) {
			wasm, err := unpack(pkg, moduleFile, maxModule)
			if err == nil {
				m.module, err = sandbox.Compile(wasm, c.engine)
			}
			return m.module, err
		})
		c.byHash[hash] = m
	}
	m.users++
	return m, nil
}

func (c *moduleCache) release(m *cachedModule) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m.users--
}

func (c *moduleCache) closeUnused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for hash, m := range c.byHash {
		if m.users > 0 {
			continue
		}
		if delete(c.byHash, hash); m.module != nil {
			m.module.Close()
		}
	}
}
