package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const (
	opImport        = "import of a flat CSV file of order lines at an offline branch"
	opImportMemory  = "increase in node memory during the import"
	opExport        = "export of the order lines as CSV over HTTP"
	opExportParquet = "export of the order lines as Parquet over HTTP"
)

// importing measures CSV import and export on a replica that runs in a child process.
var importing = section{
	name:       "import",
	title:      "Import and export",
	operations: []string{opImport, opImportMemory, opExport, opExportParquet},
	measure:    (*bench).measureImport,
}

// flatSpec is the import spec for the file that writeFlatCSV writes. It maps each row to an account, a
// product, an order and an order line.
var flatSpec = api.ImportSpec{
	Entity:      "order_line",
	Currency:    "EUR",
	CreateLinks: []string{"order", "product"},
	Set:         []string{"order.status=invoiced"},
	Map: []string{
		"Invoice=order.external_id", "Invoice=order.number", "Date=order.order_date",
		"Customer=order.account.external_id", "Customer=order.account.name", "Country=order.region",
		"Code=product.external_id", "Code=product.code", "Description=product.name",
	},
}

// writeFlatCSV writes a CSV file like a shop's export: about 20 rows per invoice, each of which repeats
// the customer and the product.
func writeFlatCSV(path string, rows int) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w, r := bufio.NewWriter(f), rand.New(rand.NewPCG(42, 0))
	fmt.Fprintln(w, "Invoice,Code,Description,Quantity,Date,Unit price,Customer,Country")
	for row, invoice := 0, 0; row < rows; invoice++ {
		day := time.Date(2025, 1, 1+invoice*365*20/(rows+1), 0, 0, 0, 0, time.UTC)
		customer := r.IntN(rows/100 + 1)
		for range min(1+r.IntN(40), rows-row) {
			product := r.IntN(rows/100 + 1)
			quantity, wholeEuros, cents := 1+r.IntN(24), r.IntN(30), r.IntN(100)
			fmt.Fprintf(w, "%d,P%d,Product number %d,%d,%s,%d.%02d,%d,Country %d\n",
				invoice, product, product, quantity, day.Format(time.DateOnly), wholeEuros, cents, customer, customer%38)
			row++
		}
	}
	return errors.Join(w.Flush(), f.Close())
}

func (b *bench) measureImport(ctx context.Context) (err error) {
	dir, err := b.subdir("import")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.startMasters(ctx, 1, localHost); err != nil {
		return err
	}
	if err := errors.Join(c.createTerritories(ctx), c.createSite(ctx, siteName)); err != nil {
		return err
	}
	m, err := c.join(ctx, siteName, auth.RoleReplica, siteName, c.env(nil))
	if err == nil {
		err = m.awaitReady(ctx)
	}
	if err != nil {
		return err
	}
	for _, m := range c.members { // stop the master too, so that the replica is offline when it restarts in a child process
		if err := m.stop(); err != nil {
			return err
		}
	}
	file := filepath.Join(dir, "flat.csv")
	if err := writeFlatCSV(file, b.importRows); err != nil {
		return err
	}
	child, _, err := startChild(ctx, m.settings, "user", b.profilePath("import"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, child.stop()) }()
	return b.importAndExport(ctx, child, file)
}

func (c *child) apiClient() *client.Client {
	return &client.Client{BaseURL: strings.TrimSuffix(c.baseURL, "/api/v1/"), Token: c.token}
}

// peakMemory samples the memory of the process until ctx is done, and returns the peak in MiB, excluding mapped files.
func (c *child) peakMemory(ctx context.Context) (peak int, err error) {
	for {
		_, current, err := c.memory()
		if err != nil {
			return 0, err
		}
		peak = max(peak, current)
		select {
		case <-ctx.Done():
			return peak, nil
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// importFile uploads and imports a file, and waits until the job is no longer active.
func (c *child) importFile(ctx context.Context, file string, spec api.ImportSpec) (r importResult, err error) {
	f, err := os.Open(file)
	if err != nil {
		return r, err
	}
	defer f.Close()
	var sampler sync.WaitGroup
	var memoryErr error
	sampling, stop := context.WithCancel(ctx)
	sampler.Go(func() { r.peakMiB, memoryErr = c.peakMemory(sampling) })

	cl, began := c.apiClient(), time.Now()
	if r.job, err = cl.Imports().Upload(ctx, filepath.Base(file), f); err == nil {
		r.job, err = cl.Imports().Start(ctx, r.job.ID, spec, false)
	}
	for err == nil && r.job.State.Active() {
		r.job, err = cl.Jobs().Await(ctx, r.job.ID, 200*time.Millisecond)
	}
	r.took = time.Since(began)
	stop()
	sampler.Wait()
	return r, errors.Join(err, memoryErr)
}

func (b *bench) importAndExport(ctx context.Context, child *child, file string) error {
	_, memoryBefore, err := child.memory()
	if err != nil {
		return err
	}
	cpuBefore, err := child.cpuTime()
	if err != nil {
		return err
	}
	result, err := child.importFile(ctx, file, flatSpec)
	job, peak := result.job, max(memoryBefore, result.peakMiB)
	if err == nil && (job.State != api.JobPending || job.Counts.Created != b.importRows) { // pending, because the branch is offline
		err = fmt.Errorf("import did not create all rows: %s, %+v, %w", job.State, job.Counts, job.Error.Err())
	}
	if err != nil {
		return err
	}
	cpuUsed, err := child.cpuTime()
	if err != nil {
		return err
	}
	cpuUsed -= cpuBefore
	rate := float64(b.importRows) / job.Duration().Seconds()
	if b.selected(opImport) {
		summary := fmt.Sprintf("%s rows and %s linked records in %s: %s rows/s; %s CPU time",
			formatThousands(float64(b.importRows)), formatThousands(float64(job.Counts.Linked)),
			formatDuration(job.Duration()), formatThousands(rate), formatDuration(cpuUsed))
		b.add(row{operation: opImport, clients: 1, ours: summary, budget: "≥ 5,000 rows/s", met: rate >= 5000})
	}
	if b.selected(opImportMemory) {
		summary := fmt.Sprintf("%d MiB peak, excluding mapped files", peak-memoryBefore)
		b.add(row{operation: opImportMemory, ours: summary, budget: "≤ 100 MiB", met: peak-memoryBefore <= 100})
	}
	for _, export := range []struct{ operation, format string }{{opExport, "csv"}, {opExportParquet, "parquet"}} {
		if !b.selected(export.operation) {
			continue
		}
		began := time.Now()
		if err := child.apiClient().Exports().Records(ctx, "order_line", client.Export{Format: export.format}, io.Discard); err != nil {
			return err
		}
		took := time.Since(began)
		rate = float64(b.importRows) / took.Seconds()
		summary := fmt.Sprintf("%s rows in %s: %s rows/s",
			formatThousands(float64(b.importRows)), formatDuration(took), formatThousands(rate))
		b.add(row{operation: export.operation, clients: 1, ours: summary, budget: "≥ 50,000 rows/s", met: rate >= 50_000})
	}
	return nil
}
