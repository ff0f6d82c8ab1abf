package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	w "github.com/tradepost-crm/tradepost/test/wasmtest"
)

func moduleOf(t *testing.T, wasm []byte, engine Engine) *Module {
	m := new(Group).New(func(dst io.Writer) error { _, err := dst.Write(wasm); return err }, engine)
	t.Cleanup(m.Close)
	return m
}

func compile(t *testing.T, wasm []byte, engine Engine) *Module {
	t.Helper()
	m := moduleOf(t, wasm, engine)
	if err := m.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestCall_StopsAModuleAndReportsTheCause(t *testing.T) {
	recurse := w.GetSize + w.Const(-1) + w.Add + w.CallSelf
	for name, c := range map[string]struct{ code, cause string }{
		"loop":                  {w.Loop + w.Continue + w.End, "time limit"},
		"exponential recursion": {recurse + recurse, "time limit"},
		"endless recursion":     {w.GetSize + w.CallSelf, "stack overflow"},
		"allocation":            {w.Loop + w.Const(400) + w.GrowMemory + w.Const(-1) + w.NotEqual + w.ContinueIf + w.End + w.Trap, "memory limit"},
		"table growth":          {w.NullRef + w.Const(1) + w.GrowTable + w.Const(-1) + w.Equal + w.If + w.Trap + w.End, "unreachable"},
		"trap":                  {w.Trap, "unreachable"},
		"address":               {w.Const(1<<20) + w.CallInput, "outside its memory"},
		"output":                {w.Const(0) + w.Const(maxMessage+1) + w.CallOutput, "output limit"},
	} {
		for _, engine := range []Engine{Compiler, Interpreter} {
			t.Run(name+"/"+string(engine), func(t *testing.T) {
				m := compile(t, w.Module(w.GetSize+w.If+c.code+w.End, ""), engine)
				call := Call{Input: make([]byte, 100), Timeout: time.Minute}
				if c.cause == "time limit" {
					call.Timeout = 10 * time.Millisecond
				}
				_, err := m.Call(t.Context(), call)
				if f, ok := errors.AsType[*Failure](err); !ok || !strings.Contains(f.Cause, c.cause) {
					t.Errorf("got %v, want %q", err, c.cause)
				}
				if _, err := m.Call(t.Context(), Call{Timeout: time.Minute}); err != nil {
					t.Errorf("the next call failed: %v", err)
				}
			})
		}
	}
}

func TestCall_ReusesAnInstanceOnlyForTheSameActor(t *testing.T) {
	previousInput := w.Module(w.Const(0)+w.Const(1)+w.CallOutput+w.Const(0)+w.CallInput, "-")
	m := compile(t, previousInput, FastestEngine())
	var got []byte
	for _, actor := range []string{"a", "b", "a", "b"} {
		out, err := m.Call(t.Context(), Call{Actor: actor, Input: []byte(actor), Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, out...)
	}
	if string(got) != "--ab" {
		t.Errorf("got %s, want --ab", got)
	}
}

func TestCompile_RefusesInvalidModules(t *testing.T) {
	valid := w.Reply("{}")
	for name, wasm := range map[string][]byte{
		"text":       []byte("hello"),
		"truncated":  valid[:len(valid)-1],
		"no entry":   bytes.Replace(valid, []byte("_call"), []byte("_main"), 1),
		"big memory": bytes.Replace(valid, []byte("\x05\x03\x01\x00\x04"), []byte("\x05\x04\x01\x00\xff\x7f"), 1),
		"big table":  bytes.Replace(valid, []byte("\x04\x04\x01\x70\x00\x01"), []byte("\x04\x06\x01\x70\x00\xff\xff\x7f"), 1),
	} {
		if err := moduleOf(t, wasm, Interpreter).Load(t.Context()); err == nil {
			t.Errorf("%s: the module was accepted", name)
		}
	}
}

func TestLoad_LimitsMemory(t *testing.T) {
	if err := moduleOf(t, w.Bombs()["locals"], Interpreter).Load(t.Context()); err != errProcessMemory {
		t.Errorf("got %v, want %v", err, errProcessMemory)
	}
}

func TestCheck_AlsoTriesTheInterpreter(t *testing.T) {
	if FastestEngine() != Compiler {
		t.Skip("needs the compiler")
	}
	if err := moduleOf(t, w.Reply("{}"), Compiler).Check(t.Context()); err != nil {
		t.Error(err)
	}
	// The compiler generates no code for these instructions.
	m := compile(t, w.Module(strings.Repeat(w.GetSize+w.Drop, 2_000_000), ""), Compiler)
	if err := m.Check(t.Context()); !errors.Is(err, errProcessMemory) {
		t.Errorf("got %v, want %v", err, errProcessMemory)
	}
}

func TestLoad_EndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	m := new(Group).New(func(dst io.Writer) error { cancel(); _, err := dst.Write(w.Reply("{}")); return err }, Interpreter)
	defer m.Close()
	if err := m.Load(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the context's error", err)
	}
	if err := m.Load(t.Context()); err != nil {
		t.Errorf("the next attempt failed: %v", err)
	}
}

// The call stack is not part of an instance's memory.
func TestCall_RestartsAProcessThatExceededItsMemory(t *testing.T) {
	m := compile(t, w.WithLocals(maxLocals, w.GetSize+w.If+w.GetSize+w.CallSelf+w.End, ""), Interpreter)
	if _, err := m.Call(t.Context(), Call{Input: []byte("x"), Timeout: time.Minute}); err != errProcessMemory {
		t.Errorf("got %v, want %v", err, errProcessMemory)
	}
	if _, err := m.Call(t.Context(), Call{Timeout: time.Minute}); err != nil {
		t.Errorf("the next call failed: %v", err)
	}
}

func TestProcess_IsKilledIfItDoesNotReply(t *testing.T) {
	p := compile(t, w.Module(w.Loop+w.Continue+w.End, ""), Interpreter).process
	if r := p.send(request{Timeout: time.Hour}, time.Millisecond); r.Failure != errUnresponsive {
		t.Errorf("got %v, want %v", r.Failure, errUnresponsive)
	}
}

func TestCall_ConcurrentCallsGetTheirOwnAnswers(t *testing.T) {
	m := compile(t, w.Echo("query"), FastestEngine())
	var calls sync.WaitGroup
	for i := range 200 {
		calls.Go(func() {
			want, wantErr := fmt.Sprintf(`{"reject":"%d"}`, i), error(nil)
			if i%20 == 0 {
				want, wantErr = "", errors.New("denied")
			}
			query := func([]byte) ([]byte, error) { return fmt.Append(nil, i), wantErr }
			if got, err := m.Call(t.Context(), Call{Timeout: time.Minute, Query: query}); string(got) != want || err != wantErr {
				t.Errorf("got %s, %v; want %s, %v", got, err, want, wantErr)
			}
		})
	}
	calls.Wait()
}

// retaining returns a module that keeps 25 MiB for each actor.
func retaining(t *testing.T, g *Group) *Module {
	m := g.New(func(dst io.Writer) error { _, err := dst.Write(w.Retain(25)); return err }, Interpreter)
	t.Cleanup(m.Close)
	return m
}

func TestGroup_EvictsIdleProcesses(t *testing.T) {
	g := &Group{MaxMemory: 100 << 20}
	var modules []*Module
	for range 5 {
		modules = append(modules, retaining(t, g))
	}
	for i := range 2 * len(modules) {
		if _, err := modules[i%len(modules)].Call(t.Context(), Call{Timeout: time.Minute}); err != nil {
			t.Fatal(err)
		}
	}
	running := 0
	for _, m := range modules {
		if m.Preload(t.Context()); m.process.failure.Load() == nil {
			running++
		}
	}
	if running < 1 || running > 3 {
		t.Errorf("%d processes are running, want 1 to 3", running)
	}
}

func TestGroup_EvictsABusyProcessIfNoneIsIdle(t *testing.T) {
	m := retaining(t, &Group{MaxMemory: 100 << 20})
	for actor := 0; actor < 4 && !m.wasEvicted.Load(); actor++ {
		_, err := m.Call(t.Context(), Call{Actor: fmt.Sprint(actor), Timeout: time.Minute})
		if err != nil && err != errEvicted {
			t.Fatal(err)
		}
	}
	if got := m.process.failure.Load(); got != errEvicted {
		t.Errorf("got %v, want %v", got, errEvicted)
	}
}

func FuzzModule(f *testing.F) {
	f.Add(w.Echo("query"), true)
	f.Add(w.WithLocals(100, w.GetSize+w.CallSelf, ""), true)
	f.Add([]byte(header+"\x02\x05\xff\xff\xff\xff\x0f"), false) // declares 4 billion imports
	f.Fuzz(func(t *testing.T, wasm []byte, interpret bool) {
		if _, err := addLimits(wasm); err != nil { // here, because the fuzzer gets no coverage from the child
			return
		}
		engine := FastestEngine()
		if interpret {
			engine = Interpreter
		}
		call := Call{Timeout: 50 * time.Millisecond, Query: func(q []byte) ([]byte, error) { return q, nil }}
		out, err := moduleOf(t, wasm, engine).Call(t.Context(), call)
		if _, ok := errors.AsType[*Failure](err); err != nil && !ok || len(out) > maxMessage {
			t.Errorf("got %d bytes and the error %v", len(out), err)
		}
	})
}
