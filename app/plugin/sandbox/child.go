package sandbox

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"
)

const (
	childVariable       = "TRADEPOST_PLUGIN_PROCESS" // set in the environment of a child process
	exitMemory          = 3                          // exit code of a child process that exceeded maxProcessMemory
	memoryCheckInterval = 5 * time.Millisecond
)

// init takes over a child process, so that every binary that embeds a node can run plug-ins, including a test's.
func init() {
	if os.Getenv(childVariable) == "" {
		return
	}
	// The node finishes its calls when it shuts down. This process ends when its input is closed.
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // Linux then kills this process before the node
	runtime.GOMAXPROCS(maxRunning + 1)                              // machine code is not preempted
	debug.SetMemoryLimit(softMemoryLimit)
	c := &child{replies: gob.NewEncoder(os.Stdout)}
	go c.readRequests() // this goroutine is locked to a thread, which makes it slow to switch from
	select {}
}

// A child is the state of a child process. Its goroutines end with the process.
type child struct {
	wasm    []byte   // received so far
	program *program // nil until it is loaded

	writing sync.Mutex
	replies *gob.Encoder
}

func (c *child) readRequests() {
	var slots [maxRunning]chan request
	for i := range slots {
		slots[i] = make(chan request)
		go c.serve(slots[i])
	}
	for requests := gob.NewDecoder(os.Stdin); ; {
		var req request
		if requests.Decode(&req) != nil {
			os.Exit(0)
		}
		slots[req.Slot] <- req
	}
}

// serve handles the requests of one slot.
func (c *child) serve(requests <-chan request) {
	checks := time.NewTicker(memoryCheckInterval)
	checks.Stop() // an idle process uses no processor
	go func() {
		gauge := newMemoryGauge()
		for range checks.C {
			gauge.enforceLimit()
		}
	}()
	for req := range requests {
		checks.Reset(memoryCheckInterval)
		output, err := c.handle(req, requests)
		newMemoryGauge().enforceLimit()
		checks.Stop()
		failure, ok := errors.AsType[*Failure](err)
		if err != nil && !ok {
			failure = &Failure{Cause: fmt.Sprintf("%.300v", err)}
		}
		c.send(reply{Slot: req.Slot, Data: output, Failure: failure, Memory: newMemoryGauge().bytes()})
		if err != nil {
			debug.FreeOSMemory() // that of the discarded instance
		}
	}
}

func (c *child) handle(req request, answers <-chan request) (output []byte, err error) {
	ctx := context.Background()
	if req.Engine != "" {
		c.program, err = loadProgram(ctx, c.wasm, req.Engine)
		c.wasm = nil
		return nil, err
	}
	if c.program == nil {
		c.wasm = append(c.wasm, req.Data...)
		return nil, nil
	}
	query := func(text []byte) ([]byte, error) {
		c.send(reply{Slot: req.Slot, Data: text, IsQuery: true})
		answer := <-answers
		if answer.Abort {
			return nil, errors.New("its query failed")
		}
		return answer.Data, nil
	}
	return c.program.call(ctx, Call{Actor: req.Actor, Input: req.Data, Timeout: req.Timeout, Query: query})
}

func (c *child) send(r reply) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.replies.Encode(r) != nil {
		os.Exit(0)
	}
}

// A memoryGauge reads the memory of the Go runtime without allocating, which could wait for the garbage collector. An
// allocation counts before its pages are used.
type memoryGauge []metrics.Sample

func newMemoryGauge() memoryGauge {
	return memoryGauge{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
}

func (g memoryGauge) bytes() int {
	metrics.Read(g)
	return int(g[0].Value.Uint64() - g[1].Value.Uint64())
}

func (g memoryGauge) enforceLimit() {
	if g.bytes() > maxProcessMemory {
		os.Exit(exitMemory)
	}
}
