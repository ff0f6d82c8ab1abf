package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

const (
	opRestart       = "restart of a node: from process start to the first HTTP response"
	opMemory        = "resident memory of the node after reads and lists"
	opMemoryReports = "resident memory of the node after reports as well"
)

// childCommand is the argument that makes this binary serve a node instead of running benchmarks.
const childCommand = "serve-child"

// runIfChild reports whether the binary was started with childCommand. If so, it first serves a node, with
// the settings and the path of a CPU profile in the next arguments, until standard input is closed.
func runIfChild(args []string) bool {
	if len(args) == 4 && args[1] == virtualCommand {
		runVirtualChild(args[2], args[3])
	}
	if len(args) != 4 || args[1] != childCommand {
		return false
	}
	if err := serveChild(args[2], args[3]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return true
}

func serveChild(settings, profilePath string) (err error) {
	stopProfile, err := profileTo(profilePath)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopProfile()) }()
	s := config.Default()
	if err := json.Unmarshal([]byte(settings), &s); err != nil {
		return err
	}
	server.LimitHeap()
	n, err := server.Open(s, config.Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	fmt.Println(n.HTTPAddr())
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	_, err = io.Copy(io.Discard, os.Stdin)
	cancel()
	return errors.Join(err, <-done, n.Close())
}

// A child is a node that runs in a child process.
type child struct {
	cmd     *exec.Cmd
	stdin   io.Closer
	baseURL string // URL of its API
	token   string
}

// startChild starts a node in a child process and polls probePath until a request succeeds. took is the
// time from the start of the process until then. The node writes a CPU profile unless profilePath is empty.
// launcher, if given, is a command that runs its further arguments.
func startChild(ctx context.Context, s config.Settings, probePath, profilePath string, launcher ...string) (_ *child, took time.Duration, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, 0, err
	}
	settings, err := json.Marshal(s)
	if err != nil {
		return nil, 0, err
	}
	args := slices.Concat(launcher, []string{self, childCommand, string(settings), profilePath})
	c := &child{cmd: exec.CommandContext(ctx, args[0], args[1:]...)}
	c.cmd.Stderr = os.Stderr
	if c.token, err = server.ReadAdminToken(s.Dir); err != nil {
		return nil, 0, err
	}
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, 0, err
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, 0, err
	}
	began := time.Now()
	if err := c.cmd.Start(); err != nil {
		return nil, 0, err
	}
	addr, err := bufio.NewReader(out).ReadString('\n')
	c.baseURL = "http://" + strings.TrimSpace(addr) + "/api/v1/"
	if err == nil {
		err = poll(ctx, func() error { return c.get(ctx, probePath) })
	}
	if err != nil {
		return nil, 0, errors.Join(fmt.Errorf("start the node's process: %w", err), c.stop())
	}
	return c, time.Since(began), nil
}

func (c *child) stop() error { return errors.Join(c.stdin.Close(), c.cmd.Wait()) }

func (c *child) get(ctx context.Context, path string) error {
	req, err := http.NewRequestWithContext(ctx, "GET", c.baseURL+path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", path, resp.Status, body)
	}
	return err
}

// cpuTime returns the CPU time that the node has used.
func (c *child) cpuTime() (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(b), ") ") // the command name may contain spaces
	var ticks time.Duration                    // user and system time, in units of 10 ms
	for _, text := range strings.Fields(rest)[11:13] {
		n, err := strconv.Atoi(text)
		if err != nil {
			return 0, err
		}
		ticks += time.Duration(n)
	}
	return ticks * 10 * time.Millisecond, nil
}

// memory returns the resident set size and its anonymous part (excluding mapped files), in MiB.
func (c *child) memory() (total, anonymous int, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.cmd.Process.Pid))
	for line := range strings.Lines(string(b)) {
		name, v, _ := strings.Cut(line, ":")
		kib, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(v), " kB"))
		switch name {
		case "VmRSS":
			total = kib >> 10
		case "RssAnon":
			anonymous = kib >> 10
		}
	}
	return total, anonymous, err
}

// measureRestarts starts the replica in a child process several times, and measures startup time and
// memory.
func (f *largeBranch) measureRestarts(ctx context.Context) error {
	if !f.anySelected([]string{opRestart, opMemory, opMemoryReports}) {
		return nil
	}
	var times []time.Duration
	var afterReads, afterReports [2]int
	for range f.restarts {
		c, took, err := startChild(ctx, f.settings(), f.contactPath(), "")
		if err != nil {
			return err
		}
		times = append(times, took)
		afterReads, afterReports, err = f.runWorkload(ctx, c)
		if err := errors.Join(err, c.stop()); err != nil {
			return err
		}
	}
	if p50 := median(times); f.selected(opRestart) {
		f.add(row{operation: opRestart, ours: formatDuration(p50) + ", files in the page cache", budget: "≤ 2 s", met: p50 <= 2*time.Second})
	}
	for _, m := range []struct {
		operation string
		mib       [2]int
	}{{opMemory, afterReads}, {opMemoryReports, afterReports}} {
		if f.selected(m.operation) {
			summary := fmt.Sprintf("%d MiB, of which %d MiB are not mapped files", m.mib[0], m.mib[1])
			f.add(atMost(row{operation: m.operation, ours: summary}, float64(m.mib[0]), 250, 200, inUnit("MiB")))
		}
	}
	return nil
}

func (f *largeBranch) contactPath() string {
	return "contact/" + recordID(catalog.Contact, 1+rand.IntN(f.size.contacts)).String()
}

// runWorkload sends typical requests to the node. It returns the node's memory use after the reads and
// after the reports, each as {resident, anonymous} in MiB.
func (f *largeBranch) runWorkload(ctx context.Context, c *child) (afterReads, afterReports [2]int, err error) {
	for range 200 {
		if err := c.get(ctx, f.contactPath()); err != nil {
			return afterReads, afterReports, err
		}
	}
	for range 100 {
		accountID := recordID(catalog.Account, 1+rand.IntN(f.size.bigAccounts))
		for _, q := range []string{
			"contact?sort=last_name,first_name&limit=50&filter=" + url.QueryEscape(fmt.Sprintf("account == %q", accountID)),
			"activity?sort=-at&limit=20&filter=" + url.QueryEscape(fmt.Sprintf("account == %q", accountID)),
		} {
			if err := c.get(ctx, q); err != nil {
				return afterReads, afterReports, err
			}
		}
	}
	if afterReads[0], afterReads[1], err = c.memory(); err != nil {
		return afterReads, afterReports, err
	}
	byMonthAndRegion := url.QueryEscape("order.order_date:month,order.region")
	for range 5 {
		for _, q := range []string{
			"reports?entity=order_line&group=" + byMonthAndRegion + "&measure=" + url.QueryEscape("count,sum(unit_price)"),
			"reports?entity=opportunity&group=" + url.QueryEscape("stage,owner") + "&measure=" + url.QueryEscape("count,sum(amount)"),
		} {
			if err := c.get(ctx, q); err != nil {
				return afterReads, afterReports, err
			}
		}
	}
	afterReports[0], afterReports[1], err = c.memory()
	return afterReads, afterReports, err
}
