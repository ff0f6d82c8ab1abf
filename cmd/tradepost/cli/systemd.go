package cli

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

const (
	// readyTimeout is how long to wait for the node to become ready before reporting READY to systemd anyway.
	// The wait is limited because the node may depend on machines that start after it.
	readyTimeout      = 15 * time.Second
	readyPollInterval = 100 * time.Millisecond
	statusInterval    = 10 * time.Second
)

// RunSupervised runs a node or host and, under systemd, reports its status with sd_notify(3). It never sends
// STOPPING, because the process may re-execute a newer binary.
func RunSupervised(ctx context.Context, c *Env, run func(context.Context) error, status func(context.Context) (api.Status, error)) error {
	socket, _ := c.LookupEnv("NOTIFY_SOCKET")
	if socket == "" {
		return run(ctx)
	}
	interval := statusInterval
	text, _ := c.LookupEnv("WATCHDOG_USEC")
	if usec, err := strconv.Atoi(text); err == nil && usec > 0 {
		interval = min(interval, time.Duration(usec)*time.Microsecond/3)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	notifyCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() {
		keepNotifying(notifyCtx, interval, status, func(message string) {
			if err := notifySystemd(socket, message); err != nil {
				c.Note("Could not notify systemd: %v", err)
			}
		})
	})
	return run(ctx)
}

// keepNotifying reports the node's status to systemd until ctx is canceled. It pings the watchdog only
// after a status call returns. That call takes the node's locks, so systemd restarts a node that hangs,
// but not one that is only offline.
func keepNotifying(ctx context.Context, interval time.Duration, status func(context.Context) (api.Status, error), notify func(string)) {
	for start, readySent := time.Now(), false; ; {
		s, err := status(ctx)
		if err != nil {
			s.NotReady = err.Error()
		}
		state := cmp.Or(s.NotReady, "serving")
		if len(s.Problems) > 0 && s.NotReady == "" {
			state += ". " + s.Problems[0].Message
		}
		wait := readyPollInterval
		if readySent = readySent || s.Ready || time.Since(start) >= readyTimeout; readySent {
			notify("READY=1\nWATCHDOG=1\nSTATUS=" + s.Role + " at " + s.Site + ": " + Sanitize(state))
			wait = interval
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
	if err := conn.SetDeadline(time.Now().Add(statusInterval)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
