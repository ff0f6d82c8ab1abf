package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// A frame is one refresh of a live view. -o json prints it as JSON.
type frame interface {
	// draw returns the header lines, the table sorted by order, and which rows to highlight.
	draw(order string) (head []string, table *cli.Grid, alarming []bool)
}

// A liveView holds the options of a command that refreshes its output until the user quits.
type liveView struct {
	orders []string // available sort orders; the first is the default
	order  string
	every  time.Duration
	once   bool
}

const liveKeys = "q quit   s sort   space pause   ↑ ↓ PgUp PgDn scroll"

func (v *liveView) flags(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&v.every, "interval", 2*time.Second, "refresh interval")
	cmd.Flags().BoolVar(&v.once, "once", false, "print once and exit (the default if output is not a terminal)")
	cmd.Flags().StringVar(&v.order, "sort", v.orders[0], "sort order: "+strings.Join(v.orders, ", "))
	cli.Complete(cmd, "sort", v.orders...)
}

// showLive displays the frames that poll returns. Rates need two samples, so non-interactive output shows
// the second frame.
func showLive(ctx context.Context, c *cli.Env, v liveView, look func(context.Context) (frame, error)) error {
	if !slices.Contains(v.orders, v.order) {
		return cli.Usage("--sort", "invalid value %q: must be one of %s", v.order, strings.Join(v.orders, ", "))
	}
	if v.every < 100*time.Millisecond {
		return cli.Usage("--interval", "invalid value %s: must be at least 100ms", v.every)
	}
	f, err := look(ctx)
	if err != nil {
		return err
	}
	next := func(ctx context.Context) (frame, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(v.every):
			return look(ctx)
		}
	}
	if !v.once && c.StdinTTY && c.StdoutTTY && c.Form == cli.FormTable {
		return runScreen(ctx, c, topScreen{liveView: v, frame: f, width: 80, height: 24}, next)
	}
	if f, err = next(ctx); err != nil {
		return err
	}
	return c.Print(cli.One(f), func(w io.Writer) {
		head, table, _ := f.draw(v.order)
		for _, line := range append(head, "") {
			fmt.Fprintln(w, cli.Visible(line))
		}
		table.Render(w)
	})
}

func runScreen(ctx context.Context, c *cli.Env, s topScreen, next func(context.Context) (frame, error)) error {
	var looking sync.WaitGroup
	defer looking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	program := tea.NewProgram(s, tea.WithContext(ctx), tea.WithInput(c.Stdin), tea.WithOutput(c.Stdout), tea.WithoutSignalHandler())
	looking.Go(func() {
		for ctx.Err() == nil {
			sendNext(ctx, s.every+lookPatience, next, program.Send)
		}
	})
	if _, err := program.Run(); err != nil && ctx.Err() == nil {
		return cli.Failed("draw on", "the terminal", err)
	}
	return nil
}

// pollTimeout is how long a poll may take before the view is marked as not live.
const lookPatience = 3 * time.Second

// sendNext sends the result of next, preceded by an error if it takes longer than due. It does not cancel
// next, because on a slow connection no poll would ever complete.
func sendNext(ctx context.Context, due time.Duration, next func(context.Context) (frame, error), send func(tea.Msg)) {
	result := make(chan looked)
	go func() {
		f, err := next(ctx)
		result <- looked{f, err}
	}()
	select {
	case l := <-result:
		send(l)
	case <-time.After(due):
		send(looked{err: fmt.Errorf("no response from the node for more than %s", due)})
		send(<-result)
	}
}

// A pollResult is the result of one poll.
type looked struct {
	frame frame
	err   error
}

// A topScreen is a live view in a terminal. While the node is unreachable, it shows the last frame and a
// warning.
type topScreen struct {
	liveView
	frame         frame
	err           error
	paused        bool
	width, height int
	first         int // index of the first visible row
}

func (topScreen) Init() tea.Cmd { return nil }

func (s topScreen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		s.width, s.height = msg.Width, msg.Height
	case looked:
		if s.err = msg.err; msg.err == nil && !s.paused {
			s.frame = msg.frame
		}
	case tea.KeyPressMsg:
		switch key := msg.String(); key {
		case "q", "esc", "ctrl+c":
			return s, tea.Quit
		case "s":
			s.order, s.first = s.orders[(slices.Index(s.orders, s.order)+1)%len(s.orders)], 0
		case "space":
			s.paused = !s.paused
		default:
			s.first += map[string]int{"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -s.height / 2, "pgdown": s.height / 2}[key]
		}
	}
	head, table, _ := s.frame.draw(s.order)
	s.first = max(0, min(s.first, len(table.Rows)-s.room(head)))
	return s, nil
}

// visibleRows returns how many rows fit in addition to the header lines, the notice, the column names and
// the key help.
func (s topScreen) room(head []string) int { return max(1, s.height-len(head)-3) }

func (s topScreen) View() tea.View {
	head, table, alarming := s.frame.draw(s.order)
	var text strings.Builder
	table.Render(&text)
	rows := strings.Split(text.String(), "\n")
	var lines []string
	add := func(style ansi.Style, line string) {
		lines = append(lines, style.Styled(ansi.Truncate(cli.Visible(line), s.width, "…")))
	}
	var plain ansi.Style
	red := plain.Bold().ForegroundColor(ansi.Red)
	for _, line := range head {
		add(plain, line)
	}
	add(red, s.notice())
	add(plain.Bold(), rows[0])
	last := min(len(table.Rows), s.first+s.room(head))
	for i := s.first; i < last; i++ {
		if alarming[i] {
			add(red, rows[i+1])
		} else {
			add(plain, rows[i+1])
		}
	}
	add(plain.Faint(), fmt.Sprintf("%d-%d of %d by %s   %s", min(s.first+1, last), last, len(table.Rows), s.order, liveKeys))
	view := tea.NewView(strings.Join(lines, "\n"))
	view.AltScreen = true
	return view
}

func (s topScreen) notice() string {
	switch {
	case s.err != nil:
		return "NOT LIVE: " + s.err.Error()
	case s.paused:
		return "PAUSED"
	}
	return ""
}
