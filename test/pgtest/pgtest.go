// Package pgtest runs Debian's PostgreSQL server for tests and benchmarks.
package pgtest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/test/testport"
)

// Password is the password of the superuser, postgres.
const Password = "pg-s3cret"

// A Server is a temporary server on a loopback port.
type Server struct {
	Addr string // host and port

	bin, dir string
	release  func()
	running  bool
}

// New creates and starts a server. The error wraps exec.ErrNotFound if PostgreSQL is not installed.
func New() (_ *Server, err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return nil, &exec.Error{Name: "initdb", Err: exec.ErrNotFound}
	}
	s := &Server{bin: filepath.Dir(found[len(found)-1])}
	if s.Addr, s.release, err = testport.Hold(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if s.dir, err = os.MkdirTemp("", "postgres"); err != nil {
		return nil, err
	}
	if err := errors.Join(os.Chmod(s.dir, 0o777), os.WriteFile(filepath.Join(s.dir, "password"), []byte(Password), 0o644)); err != nil {
		return nil, err
	}
	err = s.Run("initdb", "-D", "data", "-U", "postgres", "-A", "scram-sha-256", "--pwfile", "password", "--locale", "C.UTF-8", "--no-sync")
	if err != nil {
		return nil, err
	}
	return s, s.Start()
}

// URL returns the superuser's connection URL.
func (s *Server) URL() string { return "postgres://postgres:" + Password + "@" + s.Addr + "/postgres" }

// Run runs one of PostgreSQL's programs in the server's directory.
func (s *Server) Run(program string, args ...string) error {
	args = append([]string{filepath.Join(s.bin, program)}, args...)
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		args = append([]string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// Start starts the server, and waits until it accepts connections.
func (s *Server) Start() error {
	host, port, _ := net.SplitHostPort(s.Addr)
	s.running = true
	return s.Run("pg_ctl", "start", "-D", "data", "-l", "log", "-o", fmt.Sprintf("-h %s -p %s -k ''", host, port))
}

// Crash stops the server without a checkpoint.
func (s *Server) Crash() error {
	s.running = false
	return s.Run("pg_ctl", "stop", "-D", "data", "-m", "immediate")
}

// Close stops the server and deletes its files.
func (s *Server) Close() (err error) {
	if s.running {
		err = s.Crash()
	}
	s.release()
	return errors.Join(err, os.RemoveAll(s.dir))
}
