package concurrency

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"time"
)

// ErrPanic means that an operation panicked.
var ErrPanic = errors.New("internal error; the server's log has the details")

// CatchPanic returns the result of fn. If fn panics, it logs the stack and returns ErrPanic. A nil log means the
// default logger.
func CatchPanic(log *slog.Logger, fn func() error) (err error) {
	defer Recover(log, func(cause error) { err = cause })
	return fn()
}

// Recover must be called with defer. If the goroutine is panicking, it stops the panic, logs the stack and calls fail
// with ErrPanic. If fail is nil, the panic continues. A nil log means the default logger.
func Recover(log *slog.Logger, fail func(error)) {
	if fail == nil {
		return
	}
	if p := recover(); p != nil {
		cmp.Or(log, slog.Default()).Error("background task panicked", "panic", p, "stack", string(debug.Stack()))
		fail(ErrPanic)
	}
}

// RestartOnPanic calls fn, and calls it again 10 seconds after each panic until ctx ends. It logs like [CatchPanic].
func RestartOnPanic(ctx context.Context, log *slog.Logger, fn func()) {
	for CatchPanic(log, func() error { fn(); return nil }) != nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(10 * time.Second):
		}
	}
}
