//go:build !linux

package dirowner

import (
	"net"

	"github.com/tradepost-crm/tradepost/internal/platform"
)

// Do permanently becomes the owner of dir, because there is no service to start afterward, and calls fn.
func Do(dir string, fn func() error) error {
	if err := Exec(dir, nil); err != nil {
		return err
	}
	return fn()
}

// Listen opens a TCP port.
func Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

// Exec permanently becomes the owner of dir, which needs no new program on this system.
func Exec(dir string, _ func() error) error {
	if _, _, ok := otherOwner(dir); !ok {
		return nil
	}
	return platform.BecomeOwner(dir)
}
