package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// A Process is one tradepost node with its own directory. It keeps its ports across restarts.
type Process struct {
	exited  chan struct{} // closed once the process has exited and exitErr is set
	exitErr error

	Name      string
	Dir       string
	verb      string // the command that Start runs; default serve
	args      []string
	httpAddr  string
	syncAddr  string // address that downstream replicas connect to
	bin       string
	cmd       *exec.Cmd
	log       *os.File
	logOffset int64 // size of log when the process last started

	location Location
	client   *http.Client
}

// freePorts returns n loopback addresses. They stay reserved until the test process exits, so that
// nothing takes the port of a node while the node is down.
func freePorts(n int) (out []string, err error) {
	out = make([]string, n)
	for i := range out {
		if out[i], _, err = testport.Hold(); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// newProcess assigns a node its ports and a directory under base, at the given location.
func newProcess(bin, base, name string, loc Location) (*Process, error) {
	ports, err := loc.listenAddrs(3)
	if err != nil {
		return nil, err
	}
	p := &Process{Name: name, Dir: filepath.Join(cmp.Or(loc.ParentDir, base), name), bin: bin, httpAddr: ports[0], syncAddr: ports[1]}
	p.location, p.client = loc, loc.client(20*time.Second)
	p.args = []string{"--dir", p.Dir, "--http", ports[0], "--sync", ports[1], "--raft", ports[2]}
	if loc.Host != "" {
		p.args = append(p.args, "--behind-proxy") // its clients are on the same machine
	}
	p.log, err = os.Create(filepath.Join(base, name+".log"))
	return p, err
}

// run runs a CLI command to completion and returns its standard output.
func (p *Process) run(ctx context.Context, verb string, args ...string) (string, error) {
	cmd := p.command(ctx, append(strings.Fields(verb), args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", p.Name, verb, err, stderr.String())
	}
	return strings.TrimSpace(string(out)), nil
}

// Start runs `tradepost serve` on the node's directory.
func (p *Process) Start() (err error) {
	if p.logOffset, err = p.log.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	p.cmd = p.command(context.Background(), append(strings.Fields(cmp.Or(p.verb, "serve")), p.args...)...)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	if err := p.cmd.Start(); err != nil {
		return err
	}
	p.exited = make(chan struct{})
	go func() {
		p.exitErr = p.cmd.Wait()
		close(p.exited)
	}()
	return nil
}

// wait waits for the process to exit and returns its exit error.
func (p *Process) wait() error {
	<-p.exited
	return p.exitErr
}

// Kill stops the process with SIGKILL. To the process, this is the same as a power failure.
func (p *Process) Kill() error {
	if err := p.cmd.Process.Kill(); err != nil {
		return err
	}
	err := p.wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !exit.Exited() {
		return nil
	}
	return err
}

// Stop interrupts the process and waits for it to exit.
func (p *Process) Stop() error {
	if p.exited == nil || p.hasExited() {
		return nil
	}
	if err := p.cmd.Process.Signal(os.Interrupt); err != nil {
		return err
	}
	return p.wait()
}

func (p *Process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// Client returns a client of the node's API.
func (p *Process) Client() (*client.Client, error) {
	token, err := server.ReadAdminToken(p.Dir)
	return &client.Client{BaseURL: "http://" + p.httpAddr, Token: token, HTTP: p.client}, err
}

// Await polls until ok returns true or ctx is done. An error from ok does not stop the polling; the last
// one is included in the timeout error.
func Await(ctx context.Context, description string, ok func() (bool, error)) error {
	return awaitEvery(ctx, 20*time.Millisecond, description, ok)
}

func awaitEvery(ctx context.Context, interval time.Duration, description string, ok func() (bool, error)) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		done, err := ok()
		if done {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w (last: %v)", description, ctx.Err(), err)
		case <-tick.C:
		}
	}
}

// AwaitReady waits until the node is ready. It fails immediately if the process exits.
func (p *Process) AwaitReady(ctx context.Context) error {
	c, err := p.Client()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return Await(ctx, p.Name+" to be ready", func() (bool, error) {
		if p.hasExited() {
			cancel()
			return false, fmt.Errorf("the process exited: %w; its log is %s", p.exitErr, p.log.Name())
		}
		var s api.Status // some tests start a node that stays unavailable, such as a drained one
		if err := c.Diagnostics().Status(ctx, &s); err != nil {
			return false, err
		}
		if h := health.Of(s.Problems...); h.Has(health.CodeStarting) || h.Has(crm.CodeNoLeader) || h.Has(crm.CodeRemoved) {
			return false, errors.New(s.NotReady)
		}
		return true, nil
	})
}
