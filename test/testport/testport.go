// Package testport reserves TCP ports for tests that must know an address before the
// server listens on it, or that restart a server at the same address.
package testport

import (
	"fmt"
	"syscall"
	"testing"
)

// Reserve returns a loopback address, "127.0.0.1:PORT", whose TCP port the kernel assigns
// to no other socket until the test ends. Any number of servers may listen on it, one after
// another. It fails the test if no port is free.
//
// Listening on port 0 and closing the listener is not enough: any process may be assigned
// that port next. So Reserve keeps a socket bound to it that never listens. SO_REUSEADDR,
// which package net also sets, lets a listener bind beside it.
func Reserve(tb testing.TB) string {
	tb.Helper()
	check := func(err error) {
		tb.Helper()
		if err != nil {
			tb.Fatalf("reserve a port: %v", err)
		}
	}
	syscall.ForkLock.RLock() // a child process must not inherit the socket
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	check(err)
	tb.Cleanup(func() { check(syscall.Close(fd)) })
	check(syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	check(syscall.Bind(fd, &syscall.SockaddrInet4{})) // the wildcard address: BSD lets only different addresses share a port
	bound, err := syscall.Getsockname(fd)
	check(err)
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port)
}
