package concurrency

import (
	"errors"
	"log/slog"
	"runtime/debug"
)

// ErrPanic means that an operation panicked.
var ErrPanic = errors.New("internal error; the server's log has the details")

// CatchPanic returns the result of fn. If fn panics, it logs the stack and returns ErrPanic.
func CatchPanic(log *slog.Logger, fn func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			log.Error("background task panicked", "panic", p, "stack", string(debug.Stack()))
			err = ErrPanic
		}
	}()
	return fn()
}
