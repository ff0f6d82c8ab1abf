package sandbox

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	w "github.com/tradepost-crm/tradepost/test/wasmtest"
)

func compile(t *testing.T, wasm []byte, engine Engine) *Module {
	t.Helper()
	m, err := Compile(wasm, engine)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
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
		if _, err := Compile(wasm, Interpreter); err == nil {
			t.Errorf("%s: the module was accepted", name)
		}
	}
}
