package e2e

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client"
)

// A Target is a node that workers send edits to and that is killed repeatedly. Each kill increments its
// generation first, so a client that gets an error from the dead process always sees the new generation.
type Target struct {
	*Process
	IsMaster bool

	started time.Time // used only by the goroutine that kills and starts the process

	mu         sync.Mutex    // protects what follows
	generation int           // counts the kills
	serving    chan struct{} // closed when the node is ready; a kill replaces it with an open channel
}

// newTarget returns a target for a node that is ready.
func newTarget(p *Process, master bool) *Target {
	serving := make(chan struct{})
	close(serving)
	return &Target{Process: p, IsMaster: master, serving: serving}
}

// Kill increments the generation and kills the process.
func (p *Target) Kill() error {
	p.mu.Lock()
	p.generation++
	select {
	case <-p.serving:
		p.serving = make(chan struct{})
	default: // the node was still starting, so the channel is already open
	}
	p.mu.Unlock()
	return p.Process.Kill()
}

// Start starts the process.
func (p *Target) Start() error {
	p.started = time.Now()
	return p.Process.Start()
}

// AwaitReady waits until the node is ready, unblocks the workers, and returns the time since the process
// started.
func (p *Target) AwaitReady(ctx context.Context) (time.Duration, error) {
	if err := p.Process.AwaitReady(ctx); err != nil {
		return 0, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.serving)
	return time.Since(p.started), nil
}

// AwaitServing waits until AwaitReady has reported the node as ready, and returns its generation.
func (p *Target) AwaitServing(ctx context.Context) (generation int, err error) {
	for {
		p.mu.Lock()
		generation, serving := p.generation, p.serving
		p.mu.Unlock()
		select {
		case <-serving:
		case <-ctx.Done():
			return generation, ctx.Err()
		}
		if generation == p.Generation() {
			return generation, nil
		}
	}
}

// Generation returns how many times the node has been killed.
func (p *Target) Generation() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.generation
}

// pooledClient returns a client that keeps a connection open for each of n concurrent users.
func (p *Process) pooledClient(n int) (*client.Client, error) {
	c, err := p.Client()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		MaxIdleConns:        n,
		MaxIdleConnsPerHost: n,
		IdleConnTimeout:     idleConnTimeout,
		DisableCompression:  true,
	}
	c.HTTP = &http.Client{Timeout: 20 * time.Second, Transport: transport}
	return c, nil
}
