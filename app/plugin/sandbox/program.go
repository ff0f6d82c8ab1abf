package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// A program is a compiled module with its warm instances, in a child process. It is safe for concurrent use.
type program struct {
	runtime      wazero.Runtime
	compiled     wazero.CompiledModule
	maxIdleBytes int // for all warm instances

	mu   sync.Mutex
	idle []*instance // least recently used first
}

// loadProgram compiles a module, and starts an instance for the first call.
func loadProgram(ctx context.Context, wasm []byte, engine Engine) (*program, error) {
	wasm, err := addLimits(wasm)
	if err != nil {
		return nil, err
	}
	config := wazero.NewRuntimeConfig() // unlike NewRuntimeConfigCompiler, it does not panic on an unsupported CPU
	if engine == Interpreter {
		config = wazero.NewRuntimeConfigInterpreter()
	}
	p := &program{runtime: wazero.NewRuntimeWithConfig(ctx, config.WithCloseOnContextDone(true).WithDebugInfoEnabled(false))}
	if err := p.compile(ctx, wasm); err != nil {
		return nil, err
	}
	debug.FreeOSMemory() // that of the compiler
	p.maxIdleBytes = softMemoryLimit - maxMemory - newMemoryGauge().bytes()
	in, err := p.start(ctx)
	if err == nil {
		p.putIdle(in)
	}
	return p, err
}

func (p *program) compile(ctx context.Context, wasm []byte) (err error) {
	wasi_snapshot_preview1.MustInstantiate(ctx, p.runtime)
	_, err = p.runtime.NewHostModuleBuilder("tradepost").
		NewFunctionBuilder().WithFunc(hostInput).Export("input").
		NewFunctionBuilder().WithFunc(hostOutput).Export("output").
		NewFunctionBuilder().WithFunc(hostQuery).Export("query").Instantiate(ctx)
	if err != nil {
		return err
	}
	if p.compiled, err = p.runtime.CompileModule(ctx, wasm); err != nil {
		return err
	}
	entry, memory := p.compiled.ExportedFunctions()[entryPoint], p.compiled.ExportedMemories()["memory"]
	switch {
	case entry == nil || memory == nil || !slices.Equal(entry.ParamTypes(), []api.ValueType{api.ValueTypeI32}):
		return errors.New("the module must export memory and the function " + entryPoint + "(i32)")
	case memory.Min() > maxMemory/pageSize:
		return errMemory
	}
	return nil
}

func (p *program) call(ctx context.Context, c Call) ([]byte, error) {
	in := p.takeIdle(c.Actor)
	if in == nil {
		var err error
		if in, err = p.start(ctx); err != nil {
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
		p.putIdle(in)
	}
	return x.output, err
}

func (p *program) takeIdle(actor string) *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, in := range slices.Backward(p.idle) {
		if (!in.used || in.actor == actor) && !in.module.IsClosed() {
			p.idle = slices.Delete(p.idle, i, i+1)
			return in
		}
	}
	return nil
}

func (p *program) putIdle(in *instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, in)
	size := 0
	for _, idle := range p.idle {
		size += cap(idle.memory.bytes)
	}
	for len(p.idle) > maxIdle || len(p.idle) > 1 && size > p.maxIdleBytes {
		size -= cap(p.idle[0].memory.bytes)
		p.idle[0].close()
		p.idle = slices.Delete(p.idle, 0, 1)
	}
}

func (p *program) start(ctx context.Context) (*instance, error) {
	in := new(instance)
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions("_initialize").WithStderr(&in.stderr)
	return in, in.run(ctx, &exchange{Call: Call{Timeout: startTimeout}}, func(ctx context.Context) (err error) {
		if in.module, err = p.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, &in.memory), p.compiled, config); err != nil {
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
	return strings.ToValidUTF8(line[:min(len(line), maxStderr)], "")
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
