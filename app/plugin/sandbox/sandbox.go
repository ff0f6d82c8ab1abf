// Package sandbox runs each WebAssembly module on wazero in a child process, with limits on memory and time. A module
// has no network, files or environment, and its clock and random numbers are simulated. docs/api/plugins.md describes
// the interface that it implements.
package sandbox

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"sync/atomic"
	"time"
)

// Limits on the process of a module.
const (
	maxProcessMemory = 256 << 20       // bytes, for the compiler, the code and all instances
	softMemoryLimit  = 208 << 20       // the garbage collector tries to stay below it
	loadTimeout      = 5 * time.Minute // enough for a slow branch machine
	reloadDelay      = time.Minute     // after a module has failed to load
)

const (
	maxMemory    = 64 << 20 // bytes per instance
	maxMessage   = 256 << 10
	maxStderr    = 200 // bytes kept for an error message
	maxRunning   = 4   // concurrent calls per module
	maxIdle      = 16  // warm instances per module
	maxIdleSize  = 32 << 20
	startTimeout = 10 * time.Second
	pageSize     = 64 << 10
	entryPoint   = "tradepost_call"
)

// An Engine is a way to run modules.
type Engine string

// The engines.
const (
	Compiler    Engine = "compiler"
	Interpreter Engine = "interpreter"
)

// FastestEngine returns Compiler if this process may generate machine code, and otherwise Interpreter.
func FastestEngine() Engine {
	if (runtime.GOARCH == "amd64" || runtime.GOARCH == "arm64") && allowsExecutableMemory() {
		return Compiler
	}
	return Interpreter
}

// A Failure says why a module was stopped.
type Failure struct {
	Cause  string // has no data from records
	Detail string // may have such data, so it is for the caller only; may be ""
}

func (f *Failure) Error() string {
	if f.Detail == "" {
		return f.Cause
	}
	return fmt.Sprintf("%s: %q", f.Cause, f.Detail)
}

// A Module runs in its own process, which it starts again if it has ended. It is safe for concurrent use.
type Module struct {
	source func(io.Writer) error
	engine Engine
	slots  chan int // the free ones

	group      *Group
	users      int // running calls and loads
	wasEvicted atomic.Bool

	loading  chan struct{} // has an element while a caller uses the fields below
	process  *process      // nil until the module has been loaded
	loadErr  error
	reloadAt time.Time // until when loadErr applies
}

// New returns a Module that is not loaded yet. source writes its binary. The caller must close the Module.
func (g *Group) New(source func(io.Writer) error, engine Engine) *Module {
	m := &Module{source: source, engine: engine, group: g,
		slots: make(chan int, maxRunning), loading: make(chan struct{}, 1)}
	for slot := range maxRunning {
		m.slots <- slot
	}
	return m
}

// Load compiles the module and starts an instance, unless it is loaded. That can take seconds. The error is the cause
// of ctx, or says why the module cannot be loaded.
func (m *Module) Load(ctx context.Context) error {
	defer m.group.use(m)()
	_, err := m.runningProcess(ctx)
	return err
}

// Check is like Load, and also tries the interpreter, which other nodes may use and which can need more memory.
func (m *Module) Check(ctx context.Context) error {
	if err := m.Load(ctx); err != nil || m.engine == Interpreter {
		return err
	}
	interpreted := m.group.New(m.source, Interpreter)
	defer interpreted.Close()
	if err := interpreted.Load(ctx); err != nil {
		return fmt.Errorf("with the interpreter, %w", err)
	}
	return nil
}

// Preload is like Load, but leaves errors to the next call. It skips a module that has been evicted, which would only
// evict another.
func (m *Module) Preload(ctx context.Context) {
	if ctx.Err() == nil && !m.wasEvicted.Load() {
		_ = m.Load(ctx)
	}
}

func (m *Module) runningProcess(ctx context.Context) (*process, error) {
	select {
	case m.loading <- struct{}{}:
		defer func() { <-m.loading }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if m.process != nil && m.process.failure.Load() == nil || time.Now().Before(m.reloadAt) {
		return m.process, m.loadErr
	}
	if m.process, m.loadErr = m.load(ctx); m.loadErr != nil && m.loadErr != errEvicted && ctx.Err() == nil {
		m.reloadAt = time.Now().Add(reloadDelay)
	}
	return m.process, m.loadErr
}

func (m *Module) load(ctx context.Context) (*process, error) {
	p, err := startProcess(m)
	if err != nil {
		return nil, fmt.Errorf("start its process: %w", err)
	}
	if err := m.source(p); err != nil {
		if p.stop(errExited) == errEvicted {
			err = errEvicted
		}
		return nil, err
	}
	keepRunning := context.AfterFunc(ctx, func() { _ = p.stop(errExited) })
	r := p.send(request{Engine: m.engine}, loadTimeout)
	switch {
	case !keepRunning():
		_ = p.stop(errExited)
		return nil, context.Cause(ctx)
	case r.Failure != nil:
		return nil, p.stop(r.Failure)
	}
	return p, nil
}

// Close ends the module's process. No other method may be running.
func (m *Module) Close() {
	if m.process != nil {
		_ = m.process.stop(errExited)
	}
}

// A Call is one request to a module.
type Call struct {
	// Actor is the user whose data the module sees. An instance keeps its memory between calls, so it serves only one.
	Actor   string
	Input   []byte
	Timeout time.Duration                // excludes the time to wait for an instance and to start it
	Query   func([]byte) ([]byte, error) // answers the module's queries; an error ends the call
}

// Call loads and runs the module, and returns its output. The error is a [*Failure], the cause of ctx, or the error of
// c.Query. If ctx ends, running code continues until its next query or c.Timeout.
func (m *Module) Call(ctx context.Context, c Call) ([]byte, error) {
	var slot int
	select {
	case slot = <-m.slots:
		defer func() { m.slots <- slot }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer m.group.use(m)()
	p, err := m.runningProcess(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, &Failure{Cause: fmt.Sprintf("its module cannot be loaded (%v)", err)}
	}
	timeout := startTimeout + c.Timeout // reached only by code that the process cannot interrupt
	r := p.send(request{Slot: slot, Data: c.Input, Actor: c.Actor, Timeout: c.Timeout}, timeout)
	defer func() {
		if r.IsQuery { // also after a panic, or the module would take the slot's next input for the answer
			p.send(request{Slot: slot, Abort: true}, timeout)
		}
	}()
	for r.IsQuery && ctx.Err() == nil {
		answer, err := c.Query(r.Data)
		if err != nil {
			return nil, err
		}
		r = p.send(request{Slot: slot, Data: answer}, timeout)
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case r.Failure != nil:
		return nil, r.Failure
	}
	return r.Data, nil
}
