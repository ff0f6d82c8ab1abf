package audit

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

const (
	sentFile      = "sent"       // the result of [Log.Sent] as a decimal number
	sentMarksFile = "sent-marks" // a line for each sentMark, oldest first
	markFormat    = "%d %d\n"
	markInterval  = 24 * time.Hour
)

// A sentMark says that a master had acknowledged a number of entries by a time, in Unix seconds. The time of a mark that
// has expired is 0.
type sentMark struct{ at, entries int64 }

// Sent returns the number of entries that a master has acknowledged.
func (l *Log) Sent() int64 { return l.sent.Load() }

// ResendableFrom returns the number of the first entry that restored masters may lack. The earlier ones were
// acknowledged at least Config.KeepSent before the latest acknowledgment, so it does not advance while offline.
func (l *Log) ResendableFrom() int64 {
	if marks := *l.sentMarks.Load(); len(marks) > 0 && marks[0].at == 0 {
		return min(marks[0].entries, l.Sent())
	}
	return 0
}

// SetSent changes the result of [Log.Sent] durably. Calls must not overlap.
func (l *Log) SetSent(n int64) error {
	if l.sent.Swap(n) == n {
		return nil
	}
	old := *l.sentMarks.Load()
	if marks := advanceSentMarks(old, n, l.cfg.Now(), l.cfg.KeepSent); !slices.Equal(marks, old) {
		var text []byte
		for _, m := range marks {
			text = fmt.Appendf(text, markFormat, m.at, m.entries)
		}
		if err := atomicfile.Write(filepath.Join(l.cfg.Dir, sentMarksFile), text, 0o600); err != nil {
			return err
		}
		l.sentMarks.Store(&marks)
	}
	return writeNumber(l.cfg.Dir, sentFile, n)
}

// advanceSentMarks keeps only the last of the expired marks. The period restarts for entries that the masters have lost.
func advanceSentMarks(marks []sentMark, sent int64, now time.Time, keep time.Duration) (out []sentMark) {
	for _, m := range marks {
		if m = (sentMark{min(m.at, now.Unix()), min(m.entries, sent)}); m.at <= now.Add(-keep).Unix() {
			m.at, out = 0, nil
		}
		out = append(out, m)
	}
	if len(out) == 0 || out[len(out)-1].at <= now.Add(-markInterval).Unix() {
		out = append(out, sentMark{now.Unix(), sent})
	}
	return out
}

// readSentMarks skips what is unreadable. At worst, entries count as resendable for longer.
func readSentMarks(dir string) (marks []sentMark) {
	text, _ := os.ReadFile(filepath.Join(dir, sentMarksFile))
	for line := range bytes.Lines(text) {
		var m sentMark
		if _, err := fmt.Sscanf(string(line), markFormat, &m.at, &m.entries); err == nil && m.entries >= 0 {
			marks = append(marks, m)
		}
	}
	return marks
}
