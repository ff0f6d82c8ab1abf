package server

import (
	"io"
	"testing"
	"time"
)

func TestReportPacer(t *testing.T) {
	var p reportPacer
	now := time.Unix(1_700_000_000, 0)
	for i, step := range []struct {
		err         error
		took, pause time.Duration // seconds
	}{
		{nil, 0, 2}, {io.EOF, 0, 4}, {io.EOF, 0, 8}, {io.EOF, 0, 15}, {io.EOF, 0, 15},
		{io.EOF, 40, 80}, {nil, 300, 120}, {nil, 5, 10}, {nil, 0, 2},
	} {
		end := now.Add(step.took * time.Second)
		p.record(step.err, now, end)
		if now = end.Add(step.pause * time.Second); p.due(now.Add(-1)) || !p.due(now) {
			t.Errorf("step %d: the pause is %v, want %d s", i, p.pause, step.pause)
		}
	}
}
