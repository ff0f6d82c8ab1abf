package syncstate_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// run takes a sample every second for ten minutes. It returns the changes of state, and the last status.
func run(fill func(second int64, s *syncstate.Sample)) (changes []string, status api.SyncStatus) {
	var h syncstate.History
	last := ""
	for i := range int64(600) {
		s := syncstate.Sample{At: time.Unix(1e9+i, 0), Connected: true, RTT: 700 * time.Millisecond}
		fill(i, &s)
		status, h = syncstate.Next(h, s)
		if state := strings.Join(append([]string{string(status.State)}, status.Stalled...), " "); state != last {
			last, changes = state, append(changes, fmt.Sprint(i, " ", state))
		}
	}
	return changes, status
}

func TestNext_States(t *testing.T) {
	for _, c := range []struct {
		name, want string
		fill       func(int64, *syncstate.Sample)
	}{
		{"idle with resets", "0 up_to_date", func(i int64, s *syncstate.Sample) { s.Connected = i%30 < 24 }},
		{"never connected", "0 offline", func(_ int64, s *syncstate.Sample) { s.Connected = false }},
		{"progress with resets", "0 catching_up, 500 up_to_date", func(i int64, s *syncstate.Sample) {
			s.Connected, s.Records = i%30 < 24, syncstate.Queue{max(0, 500-i), i}
		}},
		{"timeout", "0 up_to_date, 10 offline", func(i int64, s *syncstate.Sample) { s.Connected, s.Failed = i < 10, i >= 10 }},
		{"an outage is no stall", "0 catching_up, 24 offline, 500 catching_up", func(i int64, s *syncstate.Sample) {
			s.Connected, s.Edits.Left = i < 10 || i >= 500, 3
		}},
		{"bytes without progress", "0 catching_up, 120 stalled records", func(i int64, s *syncstate.Sample) {
			s.Connected, s.Behind, s.BytesIn = i%30 < 24, true, 8000*i
		}},
		{"a stall outlasts a reconnect delay, but not an outage", "0 catching_up, 120 stalled edits, 451 offline", func(i int64, s *syncstate.Sample) {
			s.Connected, s.Edits.Left = i <= 120 || i%60 == 0 && i <= 360, 1
		}},
		{"one large record", "0 catching_up", func(_ int64, s *syncstate.Sample) { s.Records.Left, s.ProgressAt = 1, s.At }},
		{"a record that never fits a connection", "0 catching_up, 173 stalled records", func(i int64, s *syncstate.Sample) {
			if s.Connected, s.Records.Left = i%30 < 24, 1; s.Connected {
				s.ProgressAt = s.At
			}
		}},
		{"edits stall while records arrive", "0 catching_up, 120 stalled edits", func(i int64, s *syncstate.Sample) {
			s.Edits.Left, s.Cursor, s.ProgressAt = 1, crm.Rev(i), s.At
		}},
		{"uploads stall alone, then move", "0 catching_up, 120 stalled uploads, 301 catching_up", func(i int64, s *syncstate.Sample) {
			s.Uploads, s.Edits.Done = api.FileBacklog{Files: 1, Bytes: 1e6 - max(0, i-300)}, i
		}},
		{"files wait for records", "0 catching_up", func(i int64, s *syncstate.Sample) { s.Downloads.Files, s.Records = 1, syncstate.Queue{1000 - i, i} }},
	} {
		if got, _ := run(c.fill); !slices.Equal(got, strings.Split(c.want, ", ")) {
			t.Errorf("%s: got %q, want %s", c.name, got, c.want)
		}
	}
}

func TestNext_EstimatesTheSlowerDirection(t *testing.T) {
	_, got := run(func(i int64, s *syncstate.Sample) {
		s.Records, s.BytesIn = syncstate.Queue{4000, 40 * i}, 8000*i // 100 s
		s.Downloads.Files, s.Downloads.Bytes = 1, 1_600_000          // then 200 s
		s.Edits, s.BytesOut = syncstate.Queue{500, 10 * i}, 2000*i   // meanwhile 50 s
	})
	if got.RemainingSeconds < 294 || got.RemainingSeconds > 306 || got.BytesPerSecond/200 != 40 {
		t.Errorf("got %+v, want 300 s at 8000 B/s", got)
	}
}

func TestNext_EstimateIgnoresFilesThatNeededNoTransfer(t *testing.T) {
	_, got := run(func(i int64, s *syncstate.Sample) {
		s.Uploads.Files, s.Uploads.Bytes, s.BytesOut = 1, 100_000_000-50_000*i, 8000*i
	})
	if want := got.Uploads.Bytes / 8000; got.RemainingSeconds < want*98/100 {
		t.Errorf("got %+v, want %d s", got, want)
	}
}

func TestRemote(t *testing.T) {
	for _, c := range []struct {
		reachability             api.Reachability
		reported, observed, want api.SyncState
	}{
		{api.Reachable, api.SyncUpToDate, api.SyncOffline, api.SyncUpToDate}, // another master serves it
		{api.Reachable, api.SyncUpToDate, api.SyncCatchingUp, api.SyncCatchingUp},
		{api.Reachable, api.SyncStalled, api.SyncCatchingUp, api.SyncStalled},
		{api.Unreachable, api.SyncUpToDate, api.SyncStalled, api.SyncStalled},
		{api.Unreachable, api.SyncStalled, api.SyncOffline, api.SyncOffline},
		{api.Reachable, "", api.SyncUpToDate, ""},
		{api.ReachabilityUnknown, api.SyncUpToDate, "", ""},
	} {
		var got api.SyncState
		if s := syncstate.Remote(c.reachability, api.SyncStatus{State: c.reported}, api.SyncStatus{State: c.observed, Records: 1}); s != nil {
			got = s.State
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
