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

// A frame is one moment of a live view. As JSON it is what -o json prints.
type frame interface {
	// draw returns the lines above the table, the table in the named order, and which of its rows need attention.
	draw(order string) (head []string, table *cli.Grid, alarming []bool)
}

// A liveView is a command that shows frames until it is told to quit.
type liveView struct {
	orders []string // by which the table can be sorted; the first is the default
	order  string
	every  time.Duration
	once   bool
}

const liveKeys = "q quit   s sort   space pause   ↑ ↓ PgUp PgDn scroll"

func (v *liveView) flags(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&v.every, "every", 2*time.Second, "time between two looks")
	cmd.Flags().BoolVar(&v.once, "once", false, "print one page and exit, as when the output is no terminal")
	cmd.Flags().StringVar(&v.order, "sort", v.orders[0], "order of the rows: "+strings.Join(v.orders, ", "))
	cli.Complete(cmd, "sort", v.orders...)
}

// showLive shows what look returns. Rates need two looks, so a single page is the second frame.
func showLive(ctx context.Context, c *cli.Env, v liveView, look func(context.Context) (frame, error)) error {
	if !slices.Contains(v.orders, v.order) {
		return cli.Usage("--sort", "%q is not one of %s", v.order, strings.Join(v.orders, ", "))
	}
	if v.every < 100*time.Millisecond {
		return cli.Usage("--every", "%s is less than 100ms", v.every)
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

// lookPatience is how long a look may take before the page is no longer called live.
const lookPatience = 3 * time.Second

// sendNext sends what next returns, and an error before that if it is overdue. It does not give next up, since on a
// slow line no look would ever end.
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
		send(looked{err: fmt.Errorf("the node has not answered for more than %s", due)})
		send(<-result)
	}
}

// looked is the result of a look.
type looked struct {
	frame frame
	err   error
}

// A topScreen is a live view in a terminal. While the node does not answer it keeps the last frame, and says so.
type topScreen struct {
	liveView
	frame         frame
	err           error
	paused        bool
	width, height int
	first         int // row at the top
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

// room is how many rows fit beside the head, the line for trouble, the names of the columns, and the keys.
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
