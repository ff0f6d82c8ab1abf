// Package sandbox runs WebAssembly modules on wazero, with a memory cap and a deadline. A module has no network, files
// or environment, and its clock and random numbers are simulated. docs/api/plugins.md describes the interface that it
// implements.
package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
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

// A Module is a compiled module with its warm instances. It is safe for concurrent use.
type Module struct {
	runtime  wazero.Runtime
	compiled wazero.CompiledModule
	slots    chan struct{}

	mu   sync.Mutex
	idle []*instance // least recently used first
}

// Compile compiles a module, which can take seconds. The caller must close the Module.
func Compile(wasm []byte, engine Engine) (*Module, error) {
	wasm, err := addLimits(wasm)
	if err != nil {
		return nil, err
	}
	config := wazero.NewRuntimeConfig() // unlike NewRuntimeConfigCompiler, it does not panic on an unsupported CPU
	if engine == Interpreter {
		config = wazero.NewRuntimeConfigInterpreter()
	}
	ctx := context.Background()
	m := &Module{runtime: wazero.NewRuntimeWithConfig(ctx, config.WithCloseOnContextDone(true).WithDebugInfoEnabled(false)), slots: make(chan struct{}, maxRunning)}
	if err := m.compile(ctx, wasm); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

func (m *Module) compile(ctx context.Context, wasm []byte) (err error) {
	defer func() { // every node compiles the module, so a bug in the compiler must not stop the process
		if p := recover(); p != nil {
			err = fmt.Errorf("the module cannot be compiled: %v", p)
		}
	}()
	wasi_snapshot_preview1.MustInstantiate(ctx, m.runtime)
	_, err = m.runtime.NewHostModuleBuilder("tradepost").
		NewFunctionBuilder().WithFunc(hostInput).Export("input").
		NewFunctionBuilder().WithFunc(hostOutput).Export("output").
		NewFunctionBuilder().WithFunc(hostQuery).Export("query").Instantiate(ctx)
	if err != nil {
		return err
	}
	if m.compiled, err = m.runtime.CompileModule(ctx, wasm); err != nil {
		return err
	}
	entry, memory := m.compiled.ExportedFunctions()[entryPoint], m.compiled.ExportedMemories()["memory"]
	switch {
	case entry == nil || memory == nil || !slices.Equal(entry.ParamTypes(), []api.ValueType{api.ValueTypeI32}):
		return errors.New("the module must export memory and the function " + entryPoint + "(i32)")
	case memory.Min() > maxMemory/pageSize:
		return errMemory
	}
	return nil
}

// CheckStart starts an instance, and keeps it for the first call. It returns the errors of [Module.Call].
func (m *Module) CheckStart(ctx context.Context) error {
	in, err := m.start(ctx)
	if err == nil {
		m.putIdle(in)
	}
	return err
}

// Close frees the module. No call may be running.
func (m *Module) Close() { _ = m.runtime.Close(context.Background()) } // only open files could fail

// A Call is one request to a module.
type Call struct {
	// Actor is the user whose data the module sees. An instance keeps its memory between calls, so it serves only one.
	Actor   string
	Input   []byte
	Timeout time.Duration                // excludes the time to wait for an instance and to start it
	Query   func([]byte) ([]byte, error) // answers the module's queries; an error ends the call
}

// Call runs the module and returns its output. The error is a [*Failure], the cause of ctx, or the error of c.Query.
func (m *Module) Call(ctx context.Context, c Call) ([]byte, error) {
	select {
	case m.slots <- struct{}{}:
		defer func() { <-m.slots }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	in := m.takeIdle(c.Actor)
	if in == nil {
		var err error
		if in, err = m.start(ctx); err != nil {
			return nil, err
		}
	}
	in.actor, in.used, in.stderr = c.Actor, true, nil
	x := &exchange{Call: c}
	err := in.run(ctx, x, func(ctx context.Context) error {
		_, err := in.entry.Call(ctx, uint64(len(c.Input)))
		return err
	})
	if err != nil || len(in.memory.bytes) > maxIdleSize || in.memory.exceeded {
		in.close()
	} else {
		m.putIdle(in)
	}
	return x.output, err
}

func (m *Module) takeIdle(actor string) *instance {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, in := range slices.Backward(m.idle) {
		if (!in.used || in.actor == actor) && !in.module.IsClosed() {
			m.idle = slices.Delete(m.idle, i, i+1)
			return in
		}
	}
	return nil
}

func (m *Module) putIdle(in *instance) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.idle = append(m.idle, in); len(m.idle) > maxIdle {
		m.idle[0].close()
		m.idle = slices.Delete(m.idle, 0, 1)
	}
}

func (m *Module) start(ctx context.Context) (*instance, error) {
	in := new(instance)
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions("_initialize").WithStderr(&in.stderr)
	return in, in.run(ctx, &exchange{Call: Call{Timeout: startTimeout}}, func(ctx context.Context) (err error) {
		if in.module, err = m.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, &in.memory), m.compiled, config); err != nil {
			return err
		}
		if in.module.IsClosed() {
			return errors.New("the module exited during initialization")
		}
		in.entry = in.module.ExportedFunction(entryPoint)
		return nil
	})
}

type instance struct {
	module api.Module
	entry  api.Function
	memory cappedMemory
	stderr prefixWriter
	actor  string
	used   bool
}

func (in *instance) close() { _ = in.module.Close(context.Background()) } // only open files could fail

var errMemory = &Failure{Cause: fmt.Sprintf("it exceeded the memory limit of %d MiB", maxMemory>>20)}

// run calls fn with the deadline of x, and explains its error.
func (in *instance) run(ctx context.Context, x *exchange, fn func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, x.Timeout, &Failure{Cause: "it exceeded the time limit of " + x.Timeout.String()})
	defer cancel()
	err := fn(context.WithValue(ctx, exchangeKey{}, x))
	switch {
	case err != nil && in.memory.exceeded:
		return errMemory
	case ctx.Err() != nil: // even without an error, because wazero may be closing the instance
		return context.Cause(ctx)
	case err == nil || x.err != nil:
		return x.err
	}
	return &Failure{Cause: "it crashed (" + firstLine(err.Error()) + ")", Detail: firstLine(string(in.stderr))}
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return strings.ToValidUTF8(line, "")
}

// A cappedMemory is the memory of an instance. Unlike wazero's own limit, it records that the cap was reached.
type cappedMemory struct {
	bytes    []byte
	exceeded bool
}

func (m *cappedMemory) Allocate(_, _ uint64) experimental.LinearMemory { return m }

func (m *cappedMemory) Free() {}

func (m *cappedMemory) Reallocate(size uint64) []byte {
	if size > maxMemory {
		m.exceeded = true
		return nil
	}
	m.bytes = append(m.bytes, make([]byte, int(size)-len(m.bytes))...)
	return m.bytes
}

// A prefixWriter keeps the first maxStderr bytes.
type prefixWriter []byte

func (w *prefixWriter) Write(p []byte) (int, error) {
	*w = append(*w, p[:min(len(p), maxStderr-len(*w))]...)
	return len(p), nil
}

// An exchange is the state of a call that the host functions share.
type exchange struct {
	Call
	output []byte
	err    error
}

type exchangeKey struct{}

func exchangeOf(ctx context.Context) *exchange { return ctx.Value(exchangeKey{}).(*exchange) }

// abort ends the call from a host function. wazero recovers the panic.
func (x *exchange) abort(err error) {
	x.err = err
	panic(err)
}

var errAddress = &Failure{Cause: "it passed an address outside its memory"}

func (x *exchange) read(m api.Module, address, size uint32) []byte {
	if size > maxMessage {
		x.abort(&Failure{Cause: fmt.Sprintf("it exceeded the output limit of %d KiB", maxMessage>>10)})
	}
	b, ok := m.Memory().Read(address, size)
	if !ok {
		x.abort(errAddress)
	}
	return bytes.Clone(b)
}

func hostInput(ctx context.Context, m api.Module, address uint32) {
	if x := exchangeOf(ctx); !m.Memory().Write(address, x.Input) {
		x.abort(errAddress)
	}
}

func hostOutput(ctx context.Context, m api.Module, address, size uint32) {
	x := exchangeOf(ctx)
	x.output = x.read(m, address, size)
}

func hostQuery(ctx context.Context, m api.Module, address, size uint32) uint32 {
	x := exchangeOf(ctx)
	if x.Query == nil {
		x.abort(&Failure{Cause: "it read records during initialization"})
	}
	err := ctx.Err()
	if err == nil {
		x.Input, err = x.Query(x.read(m, address, size))
	}
	if err != nil {
		x.abort(err)
	}
	return uint32(len(x.Input))
}
