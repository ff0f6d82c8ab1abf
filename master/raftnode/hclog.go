package raftnode

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// newRaftLogger returns an hclog.Logger that writes to l.
func newRaftLogger(l *slog.Logger) hclog.Logger { return newRaftLoggerQuietOnClose(l, nil) }

// newRaftLoggerQuietOnClose is like newRaftLogger, but logs everything at debug level after the closing
// channel is closed, because Raft reports connections closed by a shutdown as failures.
func newRaftLoggerQuietOnClose(l *slog.Logger, closing <-chan struct{}) hclog.Logger {
	out := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	out.RegisterSink(slogSink{l, closing})
	return out
}

type slogSink struct {
	logger  *slog.Logger
	closing <-chan struct{}
}

var slogLevels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug, hclog.Debug: slog.LevelDebug, hclog.Info: slog.LevelInfo, hclog.Warn: slog.LevelWarn, hclog.Error: slog.LevelError,
}

// Accept implements hclog.SinkAdapter.
func (s slogSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	l := slogLevels[level]
	select {
	case <-s.closing:
		l = slog.LevelDebug
	default:
	}
	if !s.logger.Enabled(context.Background(), l) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	s.logger.Log(context.Background(), l, "raft: "+msg, args...)
}
