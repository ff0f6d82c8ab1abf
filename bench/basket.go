package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const (
	opAssociationRules = "association rules at a support of 0.01, over HTTP"
	opSuggestions      = "product suggestions for an account page, over HTTP"

	retailFile  = "../../shared/data/online-retail/online_retail.csv.zst"
	retailLines = 541_909
)

var crossSell = section{name: "cross-sell", title: "Cross-sell", operations: []string{opAssociationRules, opSuggestions}, measure: (*bench).measureCrossSell}

// basketCSV returns the Online Retail data set with the header of flatSpec. If it is not available, or at a smaller
// scale, it generates orders of ten pairs of products.
func (b *bench) basketCSV() ([]byte, error) {
	out := []byte("Invoice,Code,Description,Quantity,Date,Unit price,Customer,Country\n")
	if compressed, err := os.ReadFile(retailFile); err == nil && b.scale >= 1 {
		b.note("a single master with the Online Retail data set (%s lines)", formatThousands(retailLines))
		content, err := zstd.DecodeTo(nil, compressed)
		return append(out, content[bytes.IndexByte(content, '\n')+1:]...), err
	}
	r, orders := rand.New(rand.NewPCG(42, 0)), int(retailLines*b.scale/20)
	b.note("a single master with %s generated order lines", formatThousands(float64(20*orders)))
	for order := range orders {
		day := time.Date(2025, 1, 1+order*365/orders, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		for range 10 {
			first := r.IntN(800)
			for _, p := range []int{first, first + 1} {
				out = fmt.Appendf(out, "%d,P%d,Product %[2]d,1,%s,1.50,%d,France\n", order, p, day, order%(orders/5))
			}
		}
	}
	return out, nil
}

func (b *bench) measureCrossSell(ctx context.Context) (err error) {
	c := &cluster{dir: filepath.Join(b.dir, "cross-sell"), serveHTTP: true}
	defer func() { err = errors.Join(err, c.close()) }()
	m, err := c.join(ctx, "m1", auth.RoleMaster, headOffice, c.env(nil))
	if err != nil {
		return err
	}
	cl, err := m.client()
	if err := errors.Join(err, m.awaitReady(ctx)); err != nil {
		return err
	}
	if err := b.importBaskets(ctx, cl); err != nil {
		return err
	}
	var rules api.AssociationRules
	times := make([]time.Duration, 1+b.rounds)
	for i := range times {
		start := time.Now()
		if rules, _, err = cl.Analytics().Rules(ctx, api.AssociationQuery{Support: "0.01"}); err != nil {
			return err
		}
		times[i] = time.Since(start)
	}
	slices.Sort(times[1:])
	took := times[1+b.rounds/2]
	summary := fmt.Sprintf("%s rules from %s orders in %s; %s with an empty column cache",
		formatThousands(float64(rules.Total)), formatThousands(float64(rules.Orders)),
		formatDuration(took), formatDuration(times[0]))
	out := row{operation: opAssociationRules, clients: 1, ours: summary}
	b.add(atMost(out, took, 2*time.Second, time.Second, formatDuration))
	return b.measureSuggestions(ctx, cl)
}

func (b *bench) importBaskets(ctx context.Context, cl *client.Client) error {
	content, err := b.basketCSV()
	if err != nil {
		return err
	}
	spec := flatSpec
	spec.MapValue, spec.Skip = []string{"Customer:=guest"}, []string{"Unit price=0", "Invoice=A*"}
	job, err := cl.Imports().Upload(ctx, "lines.csv", bytes.NewReader(content))
	if err == nil {
		job, err = cl.Imports().Start(ctx, job.ID, spec, false)
	}
	for err == nil && job.State.Active() {
		job, err = cl.Jobs().Await(ctx, job.ID, time.Second)
	}
	if err == nil && (job.State != api.JobDone || job.Counts.Failed > 0) {
		err = fmt.Errorf("import did not create all rows: %s, %+v, %w", job.State, job.Counts, job.Error.Err())
	}
	return err
}

func (b *bench) measureSuggestions(ctx context.Context, cl *client.Client) error {
	model, err := cl.Models().Save(ctx, api.ModelDefinition{Name: "suggestions", Kind: "suggestions"})
	if err == nil {
		model, err = cl.Models().Await(ctx, model.Name)
	}
	if err != nil || model.Error != "" {
		return cmp.Or(err, errors.New(model.Error))
	}
	accounts, _, err := cl.Records().Page(ctx, "account", client.Query{Limit: 500})
	if err != nil {
		return err
	}
	var times []time.Duration
	for _, account := range accounts.Items {
		start := time.Now()
		got, _, err := cl.Analytics().Suggestions(ctx, api.SuggestionQuery{SuggestionTarget: api.SuggestionTarget{Account: account.ID}})
		if err != nil {
			return err
		}
		if len(got.Items) > 0 {
			times = append(times, time.Since(start))
		}
	}
	if len(times) == 0 {
		return errors.New("no account has suggestions")
	}
	slices.Sort(times)
	p50, p99 := times[len(times)/2], times[len(times)*99/100]
	out := row{operation: opSuggestions, clients: 1, ours: "p50 " + formatDuration(p50) + ", p99 " + formatDuration(p99)}
	b.add(atMost(out, p50, 2*time.Millisecond, time.Millisecond, formatDuration))
	return nil
}
