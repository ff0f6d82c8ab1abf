package main

import (
	"bufio"
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// These match busyMs in web/src/api/changes.ts.
const (
	refreshDelay       = 250 * time.Millisecond
	busyWindow         = 15 * time.Second
	maxBusyTimes       = 40
	recordsPerBusyTime = 4
	maxBusyRecords     = 32 // per refresh
)

const (
	browserConnections = 6 // to one host, including the change stream
	dayRequestTimeout  = time.Minute
	statusPath         = "status"
)

// A tab sends the requests of one user's browser tab.
type tab struct {
	employee
	place   *workplace
	log     *dayLog
	http    *http.Client
	random  *rand.Rand
	running sync.WaitGroup

	queries map[string]*pageQuery // those of the open page, by path
	busy    []time.Time           // when records changed, within busyWindow

	status atomic.Pointer[api.Status] // the latest response

	mu      sync.Mutex
	changed map[string]bool // the entities that have changed since the last refresh
	records map[string]bool // the IDs of up to maxBusyRecords of their records
}

// A pageQuery is a request that an open page repeats.
type pageQuery struct {
	dayRequest
	period   time.Duration // 0 if it is not polled
	entities []string
	stale    bool
	sent     time.Time
	inFlight atomic.Bool
}

func (w *workplace) newTab(e employee, log *dayLog) *tab {
	transport := &http.Transport{MaxConnsPerHost: browserConnections, MaxIdleConnsPerHost: browserConnections}
	return &tab{
		employee: e, place: w, log: log, http: &http.Client{Transport: transport},
		random: rand.New(rand.NewPCG(42, uint64(e.number))), changed: map[string]bool{}, records: map[string]bool{},
	}
}

// close waits for the tab's requests.
func (t *tab) close() {
	t.running.Wait()
	t.http.CloseIdleConnections()
}

// run starts an action at the time due and after each interval until ctx ends, even if earlier ones have not finished.
func (t *tab) run(ctx context.Context, due time.Time, interval time.Duration) {
	defer t.close()
	if wait(ctx, time.Until(due)) != nil {
		return
	}
	t.running.Go(func() {
		if err := t.listen(ctx); ctx.Err() == nil {
			t.log.fail(err)
		}
	})
	steps := t.place.script[t.role]
	action, refresh := time.After(0), time.Tick(refreshDelay)
	for n := t.random.IntN(len(steps)); ; {
		select {
		case <-action:
			t.act(ctx, steps[n%len(steps)], due)
			n, due = n+1, due.Add(interval)
			action = time.After(time.Until(due))
		case now := <-refresh:
			t.refresh(ctx, now)
		case <-ctx.Done():
			return
		}
	}
}

// act starts a step. Its reads run concurrently, and a write runs alone.
func (t *tab) act(ctx context.Context, s dayStep, due time.Time) {
	args := newArguments(t.random, t.id, t.place.customerFor(t.random, s))
	requests, queries := mapSlice(s.Requests, args.request), t.openPage(s, args, due)
	t.running.Go(func() {
		var reads sync.WaitGroup
		for _, r := range requests {
			if r.method == http.MethodGet {
				reads.Go(func() { t.send(ctx, r) })
				continue
			}
			reads.Wait()
			t.send(ctx, r)
		}
		reads.Wait()
		t.log.addAction(time.Since(due))
		for _, q := range queries {
			q.inFlight.Store(false)
		}
	})
}

// openPage replaces the tab's queries. It returns those that the previous page did not have, marked as in flight.
func (t *tab) openPage(s dayStep, args arguments, now time.Time) (added []*pageQuery) {
	previous := t.queries
	t.queries = map[string]*pageQuery{}
	keep := func(recorded string) {
		r := args.request(recorded)
		q := previous[r.path]
		if q == nil {
			period := time.Duration(s.Polls[recorded] * float64(time.Second))
			q = &pageQuery{dayRequest: r, period: period, entities: strings.Fields(s.Refetches[recorded]), sent: now}
			if previous == nil { // users did not all sign in at once
				q.sent = now.Add(-scaled(period, t.random.Float64()))
			}
			q.inFlight.Store(true)
			added = append(added, q)
		}
		t.queries[r.path] = q
	}
	for recorded := range s.Polls {
		keep(recorded)
	}
	for recorded := range s.Refetches {
		keep(recorded)
	}
	return added
}

// refresh repeats the queries whose poll is due or whose entities have changed.
func (t *tab) refresh(ctx context.Context, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = slices.DeleteFunc(t.busy, func(at time.Time) bool { return now.Sub(at) > busyWindow })
	minAge := t.minAge()
	for n := 0; n < len(t.records); n += recordsPerBusyTime {
		t.busy = append(t.busy, now)
	}
	for _, q := range t.queries {
		q.stale = q.stale || slices.ContainsFunc(q.entities, func(e string) bool { return t.changed[e] })
		age := now.Sub(q.sent)
		if due := q.stale && age >= minAge || q.period > 0 && age >= t.pollPeriod(q); due && !q.inFlight.Swap(true) {
			q.stale, q.sent = false, now
			t.running.Go(func() {
				t.send(ctx, q.dayRequest)
				q.inFlight.Store(false)
			})
		}
	}
	clear(t.changed)
	clear(t.records)
}

func (t *tab) minAge() time.Duration {
	return time.Duration(min(len(t.busy), maxBusyTimes)) * refreshDelay
}

// pollPeriod shortens the recorded period of the status as statusQuery in web/src/api/hooks.ts does.
func (t *tab) pollPeriod(q *pageQuery) time.Duration {
	switch s := t.status.Load(); {
	case q.path != statusPath || s == nil:
	case s.Sync.State == api.SyncCatchingUp || !s.Connected && s.Sync.State != api.SyncOffline:
		return max(time.Second, t.minAge())
	case !s.Ready || s.Sync.State != api.SyncUpToDate || s.Outbox.Entries > s.Outbox.Internal:
		return 5 * time.Second
	}
	return q.period
}

// listen reads the change stream, and returns why it ended.
func (t *tab) listen(ctx context.Context) error {
	body, err := t.open(ctx, dayRequest{method: http.MethodGet, path: "changes"})
	if err != nil {
		return err
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	for lines.Scan() {
		line := lines.Bytes() // decoding each event for every user would take a tenth of the machine
		if rest, ok := bytes.CutPrefix(line, []byte(`data: {"entity":"`)); ok {
			entity, rest, _ := bytes.Cut(rest, []byte(`","id":"`))
			id, _, _ := bytes.Cut(rest, []byte(`"`))
			t.log.events.Add(1)
			t.mu.Lock()
			t.changed[string(entity)] = true
			if len(t.records) < maxBusyRecords {
				t.records[string(id)] = true
			}
			t.mu.Unlock()
		} else if bytes.HasPrefix(line, []byte(`data: {"`)) {
			return fmt.Errorf("the change stream sent %s", line)
		}
	}
	return errors.Join(errors.New("the change stream ended"), lines.Err())
}

// send sends a request and logs the result. The end of ctx does not cancel it, which would hide the slowest requests.
func (t *tab) send(ctx context.Context, r dayRequest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dayRequestTimeout)
	defer cancel()
	began := time.Now()
	body, err := t.open(ctx, r)
	if err == nil {
		err = errors.Join(t.read(r, body), body.Close())
	}
	t.log.addRequest(r.route, time.Since(began))
	if err != nil {
		t.log.fail(err)
	}
}

// read consumes a response, and keeps it if it is the status.
func (t *tab) read(r dayRequest, body io.Reader) error {
	if r.path == statusPath {
		status := &api.Status{ReplicaStatus: &api.ReplicaStatus{}}
		if err := json.NewDecoder(body).Decode(status); err != nil {
			return err
		}
		t.status.Store(status)
	}
	_, err := io.Copy(io.Discard, body)
	return err
}

// open returns the body of a successful response.
func (t *tab) open(ctx context.Context, r dayRequest) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, t.place.branch.baseURL+r.path, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+t.token)
	req.Header.Set("Tradepost-Time-Zone", "UTC")
	if r.method != http.MethodGet {
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Idempotency-Key", strconv.Quote(cryptorand.Text()))
	}
	resp, err := t.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		problem, err := io.ReadAll(resp.Body)
		return nil, errors.Join(fmt.Errorf("%s %s: %s", r.method, r.path, problem), err, resp.Body.Close())
	}
	return resp.Body, nil
}
