package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/analytics"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

const opPointHTTP = "point read by id over HTTP, raw keep-alive client"

// measureHTTPPointReads compares the API with a handler that only writes the same response. That baseline
// shows the overhead of net/http.
func (k *fixture) measureHTTPPointReads(ctx context.Context) (err error) {
	if !k.selected(opPointHTTP) {
		return nil
	}
	api, err := newAPIServer(k.app(nil))
	if err != nil {
		return err
	}
	apiAddr, stopAPI, err := serve(api)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopAPI()) }()
	sample, err := getOnce("http://" + apiAddr + k.contactPath())
	if err != nil {
		return err
	}
	bareAddr, stopBare, err := serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(sample)
	}))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopBare()) }()
	want := ratioBudget(bareHandler, 0.6, 0.8)
	for _, clients := range []int{1, 16} {
		apiClients, err := dialRaw(apiAddr, clients)
		if err != nil {
			return err
		}
		bareClients, err := dialRaw(bareAddr, clients)
		if err != nil {
			return err
		}
		runAPI := func(_ context.Context, n int) error { return apiClients[n].get(k.contactPath()) }
		runBare := func(_ context.Context, n int) error { return bareClients[n].get(k.contactPath()) }
		err = k.compareAndReport(ctx, opPointHTTP, clients, want, engine{ours, runAPI}, engine{bareHandler, runBare})
		if err = errors.Join(err, closeAll(apiClients), closeAll(bareClients)); err != nil {
			return err
		}
	}
	return nil
}

func (k *fixture) contactPath() string {
	return "/api/v1/contact/" + recordID(catalog.Contact, 1+rand.IntN(k.size.contacts)).String()
}

// serve serves a handler on a loopback port until stop is called.
func serve(h http.Handler) (addr string, stop func() error, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	return l.Addr().String(), serveOn(l, h), nil
}

// serveOn serves a handler on l until stop is called.
func serveOn(l net.Listener, h http.Handler) (stop func() error) {
	s := &http.Server{Handler: h}
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	return func() error {
		err := s.Close()
		if serveErr := <-done; !errors.Is(serveErr, http.ErrServerClosed) {
			err = errors.Join(err, serveErr)
		}
		return err
	}
}

func getOnce(url string) ([]byte, error) {
	resp, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", url, resp.Status, body)
	}
	return body, err
}

// A rawClient is a minimal, low-overhead HTTP client. It sends GET requests and requires a Content-Length
// in responses.
type rawClient struct {
	conn net.Conn
	in   *bufio.Reader
	out  []byte
}

func dialRaw(addr string, n int) ([]*rawClient, error) {
	var all []*rawClient
	for range n {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, errors.Join(err, closeAll(all))
		}
		all = append(all, &rawClient{conn: c, in: bufio.NewReaderSize(c, 16<<10)})
	}
	return all, nil
}

func closeAll(list []*rawClient) error {
	var errs []error
	for _, c := range list {
		errs = append(errs, c.conn.Close())
	}
	return errors.Join(errs...)
}

func (c *rawClient) get(path string) error {
	c.out = append(append(append(c.out[:0], "GET "...), path...), " HTTP/1.1\r\nHost: bench\r\n\r\n"...)
	if _, err := c.conn.Write(c.out); err != nil {
		return err
	}
	status, err := c.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(status, []byte("HTTP/1.1 200")) {
		return fmt.Errorf("GET %s: %s", path, bytes.TrimSpace(status))
	}
	length, err := c.readHeaders()
	if err != nil {
		return err
	}
	_, err = c.in.Discard(length)
	return err
}

// readHeaders reads the response headers and returns the Content-Length.
func (c *rawClient) readHeaders() (length int, err error) {
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			return length, nil
		}
		if name, v, ok := bytes.Cut(line, []byte(": ")); ok && bytes.EqualFold(name, []byte("Content-Length")) {
			if length, err = strconv.Atoi(string(v)); err != nil {
				return 0, err
			}
		}
	}
}

// app returns the application layer of the branch. log may be nil.
func (k *fixture) app(log *audit.Log) *app.App {
	return app.New(app.Config{Node: k.branch, Audit: log, Validators: slices.Concat(records.Validators(), reports.Validators())})
}

// emptyStatus serves an empty /api/v1/status, which no workload reads.
func emptyStatus(context.Context) (api.Status, error) { return api.Status{}, nil }

// newAPIServer returns an HTTP API that accepts any token.
func newAPIServer(a *app.App) (*httpapi.Server, error) {
	return httpapi.New(httpapi.Config{
		App:            a,
		Reports:        reports.New(a),
		Analytics:      analytics.New(a, a.Columns()),
		Accounts:       accounts.New(accounts.Service{App: a}),
		Authenticate:   func(string) (string, error) { return "bench", nil },
		Status:         emptyStatus,
		ObserveLatency: func(time.Duration) {},
		Registry:       prometheus.NewRegistry(),
	})
}
