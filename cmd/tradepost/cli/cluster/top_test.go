package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestTop_Screen(t *testing.T) {
	f := fleetFrame{At: noon}
	for i := range 200 {
		f.Nodes = append(f.Nodes, api.Node{Node: crm.NodeID(i), Site: fmt.Sprintf("site-%03d", i), City: "\x1b]0;x\a",
			Role: "replica", Reachability: api.Reachable, Health: &api.NodeHealth{}})
		if i == 150 {
			f.Nodes[len(f.Nodes)-1].SyncStatus = &api.SyncStatus{State: api.SyncOffline}
		}
	}
	var screen tea.Model = topScreen{liveView: liveView{sortOrders: []string{"health", "site"}, sortOrder: "health"}, frame: f}
	for _, step := range []struct {
		msg         tea.Msg
		top, notice string
	}{
		{tea.WindowSizeMsg{Width: 60, Height: 20}, "site-150", ""},
		{tea.KeyPressMsg{Code: 's', Text: "s"}, "site-000", ""},
		{tea.KeyPressMsg{Code: tea.KeyUp}, "site-000", ""},
		{tea.KeyPressMsg{Code: tea.KeyPgDown}, "site-010", ""},
		{pollResult{err: errors.New("unreachable")}, "site-010", "NOT LIVE: unreachable"},
		{tea.KeyPressMsg{Code: tea.KeySpace}, "site-010", "NOT LIVE: unreachable"},
		{pollResult{frame: fleetFrame{}}, "site-010", "PAUSED"},
		{tea.KeyPressMsg{Code: tea.KeySpace}, "site-010", ""},
		{pollResult{frame: fleetFrame{Nodes: f.Nodes[7:9]}}, "site-007", ""},
	} {
		screen, _ = screen.Update(step.msg)
		text := screen.View().Content
		lines := strings.Split(ansi.Strip(text), "\n")
		hasContent := lines[2] == step.notice && strings.Contains(lines[4], step.top)
		if len(lines) > 20 || !hasContent || ansi.StringWidth(lines[4]) > 60 || strings.Contains(text, "\x1b]") {
			t.Fatalf("after %T, want %s at the top and %q:\n%s", step.msg, step.top, step.notice, strings.Join(lines, "\n"))
		}
	}
}

func TestTop_NotLiveWhilePollHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, got := time.Now(), ""
		slow := func(context.Context) (fleetFrame, error) { return fleetFrame{At: <-time.After(20 * time.Second)}, nil }
		sendNextFrame(t.Context(), 5*time.Second, slow, func(m tea.Msg) { got += fmt.Sprintln(time.Since(start), m.(pollResult).err == nil) })
		if want := "5s false\n20s true\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
