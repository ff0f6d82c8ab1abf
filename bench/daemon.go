package main

import (
	"errors"
	"net"
	"os"
	"os/exec"
)

// A daemon is a peer's server process.
type daemon struct{ cmd *exec.Cmd }

// startDaemon starts cmd with its output in the file at logPath. The caller must stop it.
func startDaemon(cmd *exec.Cmd, logPath string) (daemon, error) {
	log, err := os.Create(logPath)
	if err != nil {
		return daemon{}, err
	}
	defer log.Close() // the process has its own descriptor
	cmd.Stdout, cmd.Stderr = log, log
	return daemon{cmd}, cmd.Start()
}

// stop kills the process and waits for it. Its data is temporary, so it needs no clean shutdown.
func (d daemon) stop() {
	_ = d.cmd.Process.Kill() // fails only if the process has exited
	_ = d.cmd.Wait()         // reports the signal
}

// freeAddr returns a loopback address that nothing listens on.
func freeAddr() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// skipIfMissing notes that a peer is skipped and returns nil if err says that its program is not installed.
// Otherwise it returns err.
func (b *bench) skipIfMissing(err error, peer, install string) error {
	if !errors.Is(err, exec.ErrNotFound) {
		return err
	}
	b.note("skipped %s: %v. Install %s.", peer, err, install)
	return nil
}
