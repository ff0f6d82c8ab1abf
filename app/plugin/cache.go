package plugin

import (
	"io"
	"sync"

	"github.com/tradepost-crm/tradepost/app/plugin/sandbox"
)

// A moduleCache holds compiled modules by the hash of their package.
type moduleCache struct {
	engine sandbox.Engine
	group  *sandbox.Group

	mu     sync.Mutex // guards byHash and the users of each module
	byHash map[string]*cachedModule
}

type cachedModule struct {
	*sandbox.Module
	users int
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
		source := func(w io.Writer) error { return unpack(w, pkg, moduleFile, maxModule) }
		m = &cachedModule{Module: c.group.New(source, c.engine)}
		c.byHash[hash] = m
	}
	m.users++
	return m, nil
}

// releaseAndClose is like release, and closes the module at once if it has no other user.
func (c *moduleCache) releaseAndClose(hash string, m *cachedModule) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.users--; m.users == 0 {
		delete(c.byHash, hash)
		m.Close()
	}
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
		if m.users == 0 {
			delete(c.byHash, hash)
			m.Close()
		}
	}
}
