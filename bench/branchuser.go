package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

const (
	opUserList   = "list of 50 accounts by name for a branch user"
	opUserPage   = "record page of a large account for a branch user"
	opUserReport = "revenue report for a branch user"
	opUserSave   = "save of a new account for a branch user"
)

// Engine names of the servers at head office, as a user at the branch reaches them.
const (
	fromHeadOffice = "served from head office"
	tryton         = "Tryton at head office"
)

// branchUser measures what a user at a distant office waits for, with and without a replica there. Both
// nodes are complete, with authentication and an audit log, and the replica is online over the same WAN.
var branchUser = section{
	name:       "user",
	title:      "A user at a branch",
	operations: []string{opUserList, opUserPage, opUserReport, opUserSave},
	measure:    (*bench).measureBranchUser,
}

const (
	userListPath   = "/api/v1/account?sort=name&limit=50"
	userReportPath = "/api/v1/reports?entity=order_line&group=order.order_date:month,order.region&measure=count,sum(amount)"
)

func userPagePath(account int) string {
	return fmt.Sprintf("/api/v1/account/%s/overview", recordID(catalog.Account, account))
}

// An office is a branch office at some distance from head office.
type office struct {
	*bench
	rtt           time.Duration
	wan           *simnet.Network
	local, remote *client.Client // the replica in the office, and the master
	tryton        *trytonServer  // nil if it is not installed
	stops         []func() error
}

func (b *bench) measureBranchUser(ctx context.Context) (err error) {
	d := makeData(42, max(b.scale/8, 0.005), 0)
	b.note("the data set has %s accounts and %s order lines. Connections are already open, "+
		"and the simulated WAN has no loss, bandwidth limit or slow start, which favors head office. "+
		"A save at the branch is durable there, and reaches the master later.",
		formatThousands(float64(len(d.accounts)-1)), formatThousands(float64(len(d.lines)-1)))
	dir, err := b.subdir("tryton")
	if err != nil {
		return err
	}
	peer, err := startTryton(ctx, dir, d)
	if err := b.skipIfMissing(err, "Tryton", "tryton-server, tryton-modules-party, python3-psycopg2 and postgresql-15 from Debian"); err != nil {
		return err
	}
	if peer != nil {
		defer func() { err = errors.Join(err, peer.close()) }()
		b.note("Tryton holds only the accounts' names, so its list has fewer fields than Tradepost's")
	}
	for _, rtt := range b.rtts {
		o := &office{bench: b, rtt: rtt, tryton: peer}
		if err := errors.Join(o.measure(ctx, d), o.close()); err != nil {
			return fmt.Errorf("round trip %v: %w", rtt, err)
		}
	}
	return nil
}

func (o *office) close() error {
	var errs []error
	for _, stop := range slices.Backward(o.stops) {
		errs = append(errs, stop())
	}
	return errors.Join(errs...)
}

// start starts the master at head office and the replica in the office.
func (o *office) start(ctx context.Context, d *data) error {
	matrix, err := latencyMatrix(o.rtt)
	if err != nil {
		return err
	}
	dir, err := o.subdir("office-" + o.rtt.String())
	if err != nil {
		return err
	}
	o.wan = simnet.New(simnet.Config{Matrix: matrix})
	c := &cluster{dir: dir, wan: o.wan, serveHTTP: true}
	o.stops = append(o.stops, c.close)
	if err := c.startLoadedMaster(ctx, o.wan.Host("m1", "m1"), d); err != nil {
		return err
	}
	if _, err := c.startBranch(ctx, siteName, o.wan.Host("a", siteName)); err != nil {
		return err
	}
	if o.local, err = c.members[1].client(); err != nil {
		return err
	}
	if o.remote, err = c.members[0].client(); err != nil {
		return err
	}
	o.remote.HTTP, err = o.overWAN("tradepost", c.members[0].HTTPAddr())
	return err
}

// overWAN returns an HTTP client in the office that sends every request to a server at head office. A proxy
// at head office passes it on to the server's loopback address.
func (o *office) overWAN(name, addr string) (*http.Client, error) {
	l, err := o.wan.Host("m1", name+"-proxy").Listen("80")
	if err != nil {
		return nil, err
	}
	o.stops = append(o.stops, serveOn(l, httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})))
	desk := o.wan.Host("a", name+"-user")
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return desk.Dial(ctx, l.Addr().String())
	}}}, nil
}

func (o *office) measure(ctx context.Context, d *data) error {
	if err := o.start(ctx, d); err != nil {
		return err
	}
	if err := o.checkSameAnswers(ctx); err != nil {
		return err
	}
	k := &fixture{size: sizes{bigAccounts: bigAccounts}}
	get := func(path func() string) []engine {
		from := func(c *client.Client) func(context.Context, int) error {
			return func(ctx context.Context, _ int) error {
				return c.Do(ctx, http.MethodGet, path(), nil, new(json.RawMessage))
			}
		}
		return []engine{{ours, from(o.local)}, {fromHeadOffice, from(o.remote)}}
	}
	var saves int
	newName := func() string { saves++; return fmt.Sprint("Zzz customer ", saves) } // sorts after the listed accounts
	save := func(c *client.Client, saved string) func(context.Context, int) error {
		return func(ctx context.Context, _ int) error {
			return create(ctx, c, "account", map[string]any{"name": newName(), "territory": territoryCode(0)}, saved)
		}
	}
	lists := get(func() string { return userListPath })
	writes := []engine{{ours, save(o.local, "local")}, {fromHeadOffice, save(o.remote, "committed")}}
	if o.tryton != nil {
		c, err := o.connectToTryton(ctx)
		if err != nil {
			return err
		}
		lists = append(lists, engine{tryton, func(ctx context.Context, _ int) error { _, err := o.tryton.listParties(ctx, c); return err }})
		writes = append(writes, engine{tryton, func(ctx context.Context, _ int) error { return o.tryton.createParties(ctx, c, newName()) }})
	}
	return errors.Join(
		o.compareWaits(ctx, opUserList, "list", lists),
		o.compareWaits(ctx, opUserPage, "record page", get(func() string { return userPagePath(k.bigAccount()) })),
		o.compareWaits(ctx, opUserReport, "report", get(func() string { return userReportPath })),
		o.compareWaits(ctx, opUserSave, "save", writes))
}

// connectToTryton returns a client that reaches Tryton over the WAN. It fails unless Tryton lists the same
// accounts as Tradepost.
func (o *office) connectToTryton(ctx context.Context) (*http.Client, error) {
	c, err := o.overWAN("tryton", o.tryton.addr)
	if err != nil {
		return nil, err
	}
	var want struct{ Items []named }
	got, err := o.tryton.listParties(ctx, c)
	if err := errors.Join(err, o.local.Do(ctx, http.MethodGet, userListPath, nil, &want)); err != nil {
		return nil, err
	}
	if len(got) != len(want.Items) || !slices.Equal(got[:comparedKeys], want.Items[:comparedKeys]) {
		return nil, fmt.Errorf("the list of accounts is %v in Tryton, and %v in Tradepost", got, want.Items)
	}
	return c, nil
}

// compareWaits times single requests, with the engines taking turns. Unlike clients that save back to back,
// this leaves no backlog at the branch that would slow the master while it is timed.
func (o *office) compareWaits(ctx context.Context, operation, label string, engines []engine) error {
	if !o.selected(operation) {
		return nil
	}
	times := make([][]time.Duration, len(engines))
	for range 1 + o.edits {
		for i, eng := range engines {
			began := time.Now()
			if err := eng.run(ctx, 0); err != nil {
				return fmt.Errorf("%s: %s: %w", operation, eng.name, err)
			}
			times[i] = append(times[i], time.Since(began))
		}
	}
	out := row{operation: fmt.Sprintf("%s, round trip %v", operation, o.rtt), clients: 1}
	var p50s []time.Duration
	for i, eng := range engines {
		warm := times[i][1:]
		p50s = append(p50s, median(warm))
		text := fmt.Sprintf("p50 %s, worst of %d %s", formatDuration(p50s[i]), len(warm), formatDuration(slices.Max(warm)))
		if i == 0 {
			out.ours = text
		} else {
			out.peers = append(out.peers, eng.name+": "+text)
		}
		o.plot(userChart, fmt.Sprintf("%s at %v", label, o.rtt), eng.name, p50s[i].Seconds()*1e3)
	}
	out.ratio = formatNumber(float64(slices.Min(p50s[1:])) / float64(p50s[0]))
	o.add(out)
	return nil
}

// checkSameAnswers returns an error unless the replica and the master return the same list and report.
func (o *office) checkSameAnswers(ctx context.Context) error {
	for path, member := range map[string]string{userListPath: "items", userReportPath: "rows"} {
		var local, remote map[string]json.RawMessage
		if err := errors.Join(o.local.Do(ctx, http.MethodGet, path, nil, &local), o.remote.Do(ctx, http.MethodGet, path, nil, &remote)); err != nil {
			return err
		}
		if len(local[member]) <= len("null") || !bytes.Equal(local[member], remote[member]) {
			return fmt.Errorf("GET %s: the branch returned %.300s, and head office %.300s", path, local[member], remote[member])
		}
	}
	return nil
}
