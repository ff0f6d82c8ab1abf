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

// A liveView holds the options of a command that refreshes its output until the user quits.
type liveView struct {
	sortOrders []string // available sort orders; the first is the default
	sortOrder  string
	interval   time.Duration
	once       bool
}

const liveKeyHelp = "q quit   s sort   space pause   ↑ ↓ PgUp PgDn scroll"

func (v *liveView) register(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&v.interval, "interval", 2*time.Second, "refresh interval")
	cmd.Flags().BoolVar(&v.once, "once", false, "print once and exit (the default if output is not a terminal)")
	cmd.Flags().StringVar(&v.sortOrder, "sort", v.sortOrders[0], "sort order: "+strings.Join(v.sortOrders, ", "))
	cli.CompleteFlagChoices(cmd, "sort", v.sortOrders...)
}

// showLive displays the frames that poll returns. Rates need two samples, so non-interactive output shows
// the second frame.
func showLive(ctx context.Context, c *cli.Env, v liveView, poll func(context.Context) (fleetFrame, error)) error {
	if !slices.Contains(v.sortOrders, v.sortOrder) {
		return cli.UsageError("--sort", "invalid value %q: must be one of %s", v.sortOrder, strings.Join(v.sortOrders, ", "))
	}
	if v.interval < 100*time.Millisecond {
		return cli.UsageError("--interval", "invalid value %s: must be at least 100ms", v.interval)
	}
	f, err := poll(ctx)
	if err != nil {
		return err
	}
	pollAfterInterval := func(ctx context.Context) (fleetFrame, error) {
		select {
		case <-ctx.Done():
			return fleetFrame{}, ctx.Err()
		case <-time.After(v.interval):
			return poll(ctx)
		}
	}
	if !v.once && c.StdinTTY && c.StdoutTTY && c.Format == cli.FormatTable {
		return runScreen(ctx, c, topScreen{liveView: v, frame: f, width: 80, height: 24}, pollAfterInterval)
	}
	if f, err = pollAfterInterval(ctx); err != nil {
		return err
	}
	return c.Print(cli.NewDetail(f), func(w io.Writer) {
		header, table, _ := f.draw(v.sortOrder)
		for _, line := range append(header, "") {
			fmt.Fprintln(w, cli.Sanitize(line))
		}
		table.Render(w)
	})
}

func runScreen(ctx context.Context, c *cli.Env, s topScreen, pollAfterInterval func(context.Context) (fleetFrame, error)) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	program := tea.NewProgram(s, tea.WithContext(ctx), tea.WithInput(c.Stdin), tea.WithOutput(c.Stdout), tea.WithoutSignalHandler())
	wg.Go(func() {
		for ctx.Err() == nil {
			sendNextFrame(ctx, s.interval+slowPollThreshold, pollAfterInterval, program.Send)
		}
	})
	if _, err := program.Run(); err != nil && ctx.Err() == nil {
		return cli.LocalError("draw on", "the terminal", err)
	}
	return nil
}

// slowPollThreshold is how long a poll may take before the view shows a "NOT LIVE" warning.
const slowPollThreshold = 3 * time.Second

// sendNextFrame calls pollAfterInterval and sends its result. If the call takes longer than timeout, it
// first sends an error and keeps waiting. It does not cancel the call, because then no poll would ever
// complete on a slow connection.
func sendNextFrame(ctx context.Context, timeout time.Duration, pollAfterInterval func(context.Context) (fleetFrame, error), send func(tea.Msg)) {
	result := make(chan pollResult)
	go func() {
		f, err := pollAfterInterval(ctx)
		result <- pollResult{f, err}
	}()
	select {
	case polled := <-result:
		send(polled)
	case <-time.After(timeout):
		send(pollResult{err: fmt.Errorf("no response from the node for more than %s", timeout)})
		send(<-result)
	}
}

// A pollResult is the result of one poll.
type pollResult struct {
	frame fleetFrame
	err   error
}

// A topScreen is a live view in a terminal. While the node is unreachable, it shows the last frame and a
// warning.
type topScreen struct {
	liveView
	frame         fleetFrame
	err           error
	paused        bool
	width, height int
	firstRow      int // index of the first visible row
}

func (topScreen) Init() tea.Cmd { return nil }

func (s topScreen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		s.width, s.height = msg.Width, msg.Height
	case pollResult:
		if s.err = msg.err; msg.err == nil && !s.paused {
			s.frame = msg.frame
		}
	case tea.KeyPressMsg:
		switch key := msg.String(); key {
		case "q", "esc", "ctrl+c":
			return s, tea.Quit
		case "s":
			s.sortOrder, s.firstRow = s.sortOrders[(slices.Index(s.sortOrders, s.sortOrder)+1)%len(s.sortOrders)], 0
		case "space":
			s.paused = !s.paused
		default:
			s.firstRow += map[string]int{"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -s.height / 2, "pgdown": s.height / 2}[key]
		}
	}
	header, table, _ := s.frame.draw(s.sortOrder)
	s.firstRow = max(0, min(s.firstRow, len(table.Rows)-s.visibleRows(header)))
	return s, nil
}

// visibleRows returns how many table rows fit on the screen, after subtracting the header and one line
// each for the notice, the column names and the key help.
func (s topScreen) visibleRows(header []string) int { return max(1, s.height-len(header)-3) }

func (s topScreen) View() tea.View {
	header, table, highlight := s.frame.draw(s.sortOrder)
	var text strings.Builder
	table.Render(&text)
	rows := strings.Split(text.String(), "\n")
	var lines []string
	add := func(style ansi.Style, line string) {
		lines = append(lines, style.Styled(ansi.Truncate(cli.Sanitize(line), s.width, "…")))
	}
	var defaultStyle ansi.Style
	red := defaultStyle.Bold().ForegroundColor(ansi.Red)
	for _, line := range header {
		add(defaultStyle, line)
	}
	add(red, s.notice())
	add(defaultStyle.Bold(), rows[0])
	last := min(len(table.Rows), s.firstRow+s.visibleRows(header))
	for i := s.firstRow; i < last; i++ {
		if highlight[i] {
			add(red, rows[i+1])
		} else {
			add(defaultStyle, rows[i+1])
		}
	}
	add(defaultStyle.Faint(), fmt.Sprintf("%d-%d of %d by %s   %s", min(s.firstRow+1, last), last, len(table.Rows), s.sortOrder, liveKeyHelp))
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
