//go:build !linux

package dirowner

import "github.com/tradepost-crm/tradepost/internal/platform"

// Do permanently becomes the owner of dir, because there is no service to start afterward, and calls fn.
func Do(dir string, fn func() error) error {
	if err := Exec(dir, nil); err != nil {
		return err
	}
	return fn()
}

// Owner returns rights that call [Do], because a thread has no rights of its own on this system.
func Owner(dir string) Rights { return func(fn func() error) error { return Do(dir, fn) } }

// Admin calls fn. It cannot undo [Do] on this system.
func Admin(fn func() error) error { return fn() }

// Exec permanently becomes the owner of dir, which needs no new program on this system.
func Exec(dir string, _ func() error) error {
	if _, _, ok := otherOwner(dir); !ok {
		return nil
	}
	return platform.BecomeOwner(dir)
}
