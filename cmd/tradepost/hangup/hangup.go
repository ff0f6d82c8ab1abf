// Package hangup keeps SIGHUP from ending a node that is still starting. It has few imports, so that it is initialized
// before the packages that take most of the startup time.
package hangup

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// No reload is lost, because a node reads its settings after it calls Catch.
func init() {
	if slices.Contains(os.Args, "serve") || slices.Contains(os.Args, "--start") {
		Ignore()
	}
}

// Ignore discards SIGHUP until Catch is called. Unlike a handler, this also applies to a binary that the process executes.
func Ignore() { signal.Ignore(syscall.SIGHUP) }

// Catch returns a channel that receives SIGHUP.
func Catch() <-chan os.Signal {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	return signals
}
