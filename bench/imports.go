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
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const (
	opImport       = "import of a flat CSV file of order lines at a branch that is cut off"
	opImportMemory = "memory of the node during the import, above that before it"
	opExport       = "export of the order lines as CSV over HTTP"
)

// importing measures files, in and out, at a branch in a process of its own.
var importing = section{operations: []string{opImport, opImportMemory, opExport}, measure: (*bench).measureImport}

// flatSpec makes accounts, products, orders and lines of each row.
var flatSpec = api.ImportSpec{Entity: "order_line", Currency: "EUR", CreateLinks: []string{"order", "product"}, Set: []string{"order.status=invoiced"},
	Map: []string{"Invoice=order.external_id", "Invoice=order.number", "Date=order.order_date", "Customer=order.account.external_id", "Customer=order.account.name",
		"Country=order.region", "Code=product.external_id", "Code=product.code", "Description=product.name"}}

// writeFlat writes a file as shops export them: some twenty lines an invoice, each with
// the customer and the product on it.
func writeFlat(path string, rows int) error {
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
			fmt.Fprintf(w, "%d,P%d,Product number %d,%d,%s,%d.%02d,%d,Country %d\n", invoice, product, product, 1+r.IntN(24), day.Format(time.DateOnly), r.IntN(30), r.IntN(100), customer, customer%38)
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
	if err := c.masters(ctx, 1, local); err != nil {
		return err
	}
	if err := errors.Join(c.territories(ctx), c.site(ctx, siteName)); err != nil {
		return err
	}
	m, err := c.join(ctx, siteName, auth.RoleReplica, siteName, c.env(nil))
	if err == nil {
		err = m.ready(ctx)
	}
	if err != nil {
		return err
	}
	for _, m := range c.members { // the branch goes on alone
		if err := m.stop(); err != nil {
			return err
		}
	}
	file := filepath.Join(dir, "flat.csv")
	if err := writeFlat(file, b.lines); err != nil {
		return err
	}
	child, _, err := startChild(ctx, m.settings, "user")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, child.stop()) }()
	return b.importAndExport(ctx, child, file)
}

func (b *bench) importAndExport(ctx context.Context, child *child, file string) error {
	cl := &client.Client{BaseURL: strings.TrimSuffix(child.base, "/api/v1/"), Token: child.token}
	_, before, err := child.memory()
	if err != nil {
		return err
	}
	worked, err := child.worked()
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	job, err := cl.Upload(ctx, filepath.Base(file), f)
	if err == nil {
		job, err = cl.Import(ctx, job.ID, flatSpec, false)
	}
	most := before
	for err == nil && job.State.Active() {
		var now int
		if _, now, err = child.memory(); err == nil {
			most = max(most, now)
			job, err = cl.Job(ctx, job.ID, 200*time.Millisecond)
		}
	}
	if err == nil && (job.State != api.JobDone || job.Counts.Created != b.lines) {
		err = fmt.Errorf("the import: %s, %+v, %w", job.State, job.Counts, job.Error.Err())
	}
	if err != nil {
		return err
	}
	work, err := child.worked()
	if err != nil {
		return err
	}
	work -= worked
	rate := float64(b.lines) / job.Took().Seconds()
	if b.wants(opImport) {
		b.add(row{operation: opImport, clients: 1, budget: "≥ 5,000 rows/s", met: rate >= 5000,
			ours: fmt.Sprintf("%s rows, and %s records that they link to, in %s: %s rows/s; %s of processor time", grouped(float64(b.lines)), grouped(float64(job.Counts.Linked)), span(job.Took()), grouped(rate), span(work))})
	}
	if b.wants(opImportMemory) {
		b.add(row{operation: opImportMemory, ours: fmt.Sprintf("%d MiB at most, mapped files apart", most-before), budget: "≤ 100 MiB", met: most-before <= 100})
	}
	if !b.wants(opExport) {
		return nil
	}
	began := time.Now()
	if err := cl.Export(ctx, "order_line", client.Export{}, io.Discard); err != nil {
		return err
	}
	took := time.Since(began)
	rate = float64(b.lines) / took.Seconds()
	b.add(row{operation: opExport, clients: 1, ours: fmt.Sprintf("%s rows in %s: %s rows/s", grouped(float64(b.lines)), span(took), grouped(rate)), budget: "≥ 50,000 rows/s", met: rate >= 50_000})
	return nil
}
