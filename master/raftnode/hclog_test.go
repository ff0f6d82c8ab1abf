package raftnode

import (
	"log/slog"
	"strings"
	"testing"
)

func TestRaftLogger_IsQuietOnceClosing(t *testing.T) {
	var out strings.Builder
	closing := make(chan struct{})
	log := newRaftLoggerQuietOnClose(slog.New(slog.NewTextHandler(&out, nil)), closing)
	log.Error("before")
	close(closing)
	log.Error("after")
	if got := out.String(); !strings.Contains(got, `ERROR msg="raft: before"`) || strings.Contains(got, "after") {
		t.Error(got)
	}
}
