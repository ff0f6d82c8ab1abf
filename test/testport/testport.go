// Package testport reserves TCP ports for tests that must know an address before the
// server listens on it, or that restart a server at the same address.
package testport

import (
	"fmt"
	"syscall"
	"testing"
)

// Reserve is like [Hold], but releases the port when the test ends. It fails the test if no port is free.
func Reserve(tb testing.TB) string {
	tb.Helper()
	addr, release, err := Hold()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(release)
	return addr
}

// Hold returns a loopback address, "127.0.0.1:PORT", whose TCP port the kernel assigns to no other socket
// until release is called. Any number of servers may listen on it, one after another.
//
// Listening on port 0 and closing the listener is not enough: any process may be assigned that port next.
// So Hold keeps a socket bound to the port without listening on it. SO_REUSEADDR, which package net also
// sets, lets a listener bind to the same port.
func Hold() (addr string, release func(), err error) {
	syscall.ForkLock.RLock() // a child process must not inherit the socket
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return "", nil, fmt.Errorf("reserve a port: %w", err)
	}
	release = func() { syscall.Close(fd) }
	err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err == nil {
		// Bind to the wildcard address, because on BSD two sockets can share a port only if their addresses differ.
		err = syscall.Bind(fd, &syscall.SockaddrInet4{})
	}
	var bound syscall.Sockaddr
	if err == nil {
		bound, err = syscall.Getsockname(fd)
	}
	if err != nil {
		release()
		return "", nil, fmt.Errorf("reserve a port: %w", err)
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port), release, nil
}
