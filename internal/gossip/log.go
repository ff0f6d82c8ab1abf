package gossip

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"
)

// Stats counts the input that was dropped since Open. memberlist reports DecryptFailures, LabelMismatches
// and Errors only in its log, so they are counted by matching the messages of the version in go.mod.
type Stats struct {
	DecryptFailures uint64 // packets and streams not encrypted with the cluster's key
	LabelMismatches uint64 // packets and streams with another cluster's label
	MetaRejected    uint64 // malformed, oversized or inconsistent announcements, counted each time they arrive
	NameConflicts   uint64 // nodes that claimed the name of a live node
	StreamsRefused  uint64 // inbound streams beyond the limit
	Errors          uint64 // other errors that memberlist logged
}

type counters struct {
	decryptFailures, labelMismatches, metaRejected, nameConflicts, errors atomic.Uint64

	alive, suspect, dead, acks atomic.Uint64
}

// logBridge converts memberlist's log lines, "[LEVEL] memberlist: text", to structured logs, and extracts
// the events that memberlist reports nowhere else.
type logBridge struct {
	logger  *slog.Logger
	stats   *counters
	members *memberTable
}

// Write handles one line; log.Logger calls it once per message.
func (b *logBridge) Write(line []byte) (int, error) {
	level, text := parseLine(string(line))
	switch {
	case containsAny(text, "Decrypt packet failed", "could decrypt the message", "remote state is not encrypted"):
		b.stats.decryptFailures.Add(1)
		level = slog.LevelDebug // an unauthenticated sender must not be able to flood the log
	case containsAny(text, "with unacceptable label"):
		b.stats.labelMismatches.Add(1)
		level = slog.LevelDebug
	case level >= slog.LevelWarn && strings.HasPrefix(text, "ignoring alive message"):
		level = slog.LevelDebug // counted by the delegate
	case level == slog.LevelError:
		b.stats.errors.Add(1)
		level = slog.LevelWarn // a network problem, not a fault of this node
	}
	if name, ok := parseSuspect(text); ok {
		b.stats.suspect.Add(1)
		b.members.markSuspect(name, time.Now())
	}
	b.logger.Log(context.Background(), level, text)
	return len(line), nil
}

func parseLine(line string) (slog.Level, string) {
	line = strings.TrimSpace(line)
	name, text, ok := strings.Cut(strings.TrimPrefix(line, "["), "] ")
	if !ok {
		return slog.LevelInfo, line
	}
	text = strings.TrimPrefix(text, "memberlist: ")
	switch name {
	case "DEBUG":
		return slog.LevelDebug, text
	case "WARN":
		return slog.LevelWarn, text
	case "ERR", "ERROR":
		return slog.LevelError, text
	}
	return slog.LevelInfo, text
}

// parseSuspect returns the node that a log line declares suspect after a probe.
func parseSuspect(text string) (string, bool) {
	rest, ok := strings.CutPrefix(text, "Suspect ")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(rest, " has failed, no acks received")
}

func containsAny(s string, parts ...string) bool {
	for _, p := range parts {
		if strings.Contains(s, p) {
			return true
		}
	}
	return false
}
