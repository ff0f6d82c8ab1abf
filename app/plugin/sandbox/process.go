package sandbox

import (
	"cmp"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// A request is a message to the child process, which sends exactly one reply with the same Slot. The first requests
// have the parts of the module, one with an Engine loads it, and the others begin or continue a call.
type request struct {
	Slot    int    // below maxRunning; a slot has one call at a time
	Data    []byte // a part of the module, the input of a call, or the answer to its query
	Engine  Engine
	Actor   string
	Timeout time.Duration
	Abort   bool // the query failed
}

// A reply has the result of a request, or a query.
type reply struct {
	Slot    int
	Data    []byte
	IsQuery bool
	Failure *Failure
	Memory  int // bytes that the child uses; 0 in a query
}

// A process is the node's side of a child process. The callers take turns reading the replies.
type process struct {
	cmd            *exec.Cmd
	module         *Module
	reportedMemory atomic.Int64 // from the last result

	writing  sync.Mutex
	requests *gob.Encoder

	reading chan struct{} // has an element while a caller reads from replies
	replies *gob.Decoder
	unread  [maxRunning]chan reply

	stopOnce sync.Once
	failure  atomic.Pointer[Failure] // why the process has ended; nil until then
}

var (
	errProcessMemory = &Failure{Cause: fmt.Sprintf("its process exceeded the memory limit of %d MiB", maxProcessMemory>>20)}
	errUnresponsive  = &Failure{Cause: "its process exceeded the time limit"}
	errExited        = &Failure{Cause: "its process ended"}
)

// startProcess starts this binary as a child process, without the node's environment. The caller must stop it.
func startProcess(m *Module) (*process, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if runtime.GOOS == "linux" {
		binary = "/proc/self/exe" // the same version, even after an upgrade has replaced the file
	}
	cmd := &exec.Cmd{Path: binary, Args: []string{"tradepost-plugin"}, Env: []string{childVariable + "=1"}}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, module: m, requests: gob.NewEncoder(stdin), replies: gob.NewDecoder(stdout),
		reading: make(chan struct{}, 1)}
	for slot := range p.unread {
		p.unread[slot] = make(chan reply, 1)
	}
	return p, cmd.Start()
}

// stop kills the process and waits for it. It returns why it ended, which is cause unless it had ended before.
func (p *process) stop(cause *Failure) *Failure {
	p.stopOnce.Do(func() {
		_, _ = p.cmd.Process.Kill(), p.cmd.Wait() // only the exit code matters
		if p.cmd.ProcessState.ExitCode() == exitMemory {
			cause = errProcessMemory
		}
		p.failure.Store(cause)
	})
	return p.failure.Load()
}

// memory returns the bytes that the process uses, or what it last reported if the node cannot measure that.
func (p *process) memory() int {
	return cmp.Or(residentBytes(p.cmd.Process.Pid), int(p.reportedMemory.Load()))
}

// Write sends the next part of the module.
func (p *process) Write(part []byte) (int, error) {
	if r := p.send(request{Data: part}, loadTimeout); r.Failure != nil {
		return 0, r.Failure
	}
	return len(part), nil
}

// watch stops the process if it exceeds timeout or its memory limit before done is closed. The child's own check of its
// memory does not run while its garbage collector waits for a long copy or for machine code.
func (p *process) watch(timeout time.Duration, done <-chan struct{}) {
	for deadline := time.After(timeout); p.failure.Load() == nil; {
		select {
		case <-done:
			return
		case <-deadline:
			_ = p.stop(errUnresponsive)
		case <-time.After(memoryCheckInterval):
			if residentBytes(p.cmd.Process.Pid) > maxProcessMemory {
				_ = p.stop(errProcessMemory)
			}
			p.module.group.enforceLimit(p)
		}
	}
}

// send sends a request and returns its reply, or the failure of the process.
func (p *process) send(req request, timeout time.Duration) reply {
	var watcher sync.WaitGroup
	done := make(chan struct{})
	watcher.Go(func() { p.watch(timeout, done) })
	defer watcher.Wait()
	defer close(done)
	p.writing.Lock()
	err := p.requests.Encode(req)
	p.writing.Unlock()
	for err == nil {
		select {
		case r := <-p.unread[req.Slot]:
			if !r.IsQuery {
				p.reportedMemory.Store(int64(r.Memory))
			}
			p.module.group.enforceLimit(p)
			return r
		case p.reading <- struct{}{}:
			if len(p.unread[req.Slot]) == 0 {
				err = p.readReply()
			}
			<-p.reading
		}
	}
	return reply{Failure: p.stop(errExited)}
}

func (p *process) readReply() error {
	var r reply
	if err := p.replies.Decode(&r); err != nil {
		return err
	}
	if r.Slot < 0 || r.Slot >= maxRunning || len(p.unread[r.Slot]) > 0 {
		return fmt.Errorf("unexpected reply for slot %d", r.Slot)
	}
	p.unread[r.Slot] <- r
	return nil
}
