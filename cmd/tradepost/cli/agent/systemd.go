package agent

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server"
)

const (
	// readyTimeout is how long to wait before reporting READY for a node that cannot serve yet. The node may
	// depend on machines that start after it.
	readyAnyway = 15 * time.Second
	readyPoll   = 100 * time.Millisecond
	statusEvery = 10 * time.Second
)

// runSupervised runs the node and, under systemd, reports its status with sd_notify(3). It never sends
// STOPPING, because the process may re-execute a newer binary.
func supervised(ctx context.Context, c *cli.Env, n *server.Node) error {
	socket, _ := c.Lookup("NOTIFY_SOCKET")
	if socket == "" {
		return n.Run(ctx)
	}
	every := statusEvery
	text, _ := c.Lookup("WATCHDOG_USEC")
	if usec, err := strconv.Atoi(text); err == nil && usec > 0 {
		every = min(every, time.Duration(usec)*time.Microsecond/3)
	}
	var reporting sync.WaitGroup
	defer reporting.Wait()
	running, ended := context.WithCancel(ctx)
	defer ended()
	reporting.Go(func() {
		keepNotifying(running, every, n.Status, func(message string) {
			if err := notifySystemd(socket, message); err != nil {
				c.Note("Could not notify systemd: %v", err)
			}
		})
	})
	return n.Run(ctx)
}

// keepNotifying pings the watchdog only after a status call returns. That call takes the node's locks, so
// systemd restarts a node that hangs, but not one that is only offline.
func keepNotifying(ctx context.Context, every time.Duration, status func(context.Context) (api.Status, error), notify func(string)) {
	for began, started := time.Now(), false; ; {
		s, err := status(ctx)
		if err != nil {
			s.NotReady = err.Error()
		}
		wait := readyPoll
		if started = started || s.Ready || time.Since(began) >= readyAnyway; started {
			notify("READY=1\nWATCHDOG=1\nSTATUS=" + s.Role + " at " + s.Site + ": " + cli.Visible(cmp.Or(s.NotReady, "serving")))
			wait = every
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

func notifySystemd(socket, message string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(statusEvery)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
