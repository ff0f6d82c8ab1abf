package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/vendorexport"
)

const (
	opArchive       = "import of a Salesforce export with all its columns at a master"
	opArchiveMemory = "node memory during the import of the Salesforce export"
)

// archives compares the import of a ZIP file of linked tables with that of a flat CSV file with as many rows, and
// with that of one of its own tables, whose rows are much wider than those of the flat file.
var archives = section{name: "archive", title: "Import from another CRM", operations: []string{opArchive, opArchiveMemory},
	measure: (*bench).measureArchive}

// An importResult describes one import, from the start of the upload to the end of the job.
type importResult struct {
	job     api.Job
	took    time.Duration
	peakMiB int // the node's memory, excluding mapped files
}

func (r importResult) rate() float64 { return float64(r.job.Counts.Created) / r.took.Seconds() }

func (r importResult) String() string {
	rows := formatThousands(float64(r.job.Counts.Created))
	return fmt.Sprintf("%s rows in %s: %s rows/s", rows, formatDuration(r.took), formatThousands(r.rate()))
}

func (b *bench) measureArchive(ctx context.Context) error {
	dir, err := b.subdir("archive")
	if err != nil {
		return err
	}
	zipFile, flatFile := filepath.Join(dir, "export.zip"), filepath.Join(dir, "flat.csv")
	export := vendorexport.Export{Vendor: vendorexport.Salesforce, Seed: 42, Accounts: b.nodeRecords / vendorexport.RowsPerAccount}
	if err := errors.Join(export.Write(zipFile), writeFlatCSV(flatFile, b.nodeRecords)); err != nil {
		return err
	}
	archive, err := b.importAtNewMaster(ctx, zipFile, api.ImportSpec{Currency: "EUR"}, b.nodeRecords)
	if err != nil {
		return err
	}
	if b.selected(opArchive) {
		flat, err := b.importAtNewMaster(ctx, flatFile, flatSpec, b.nodeRecords)
		if err != nil {
			return err
		}
		tableFile := filepath.Join(dir, "Account.csv")
		size, err := extractFile(zipFile, tableFile)
		if err != nil {
			return err
		}
		table, err := b.importAtNewMaster(ctx, tableFile, api.ImportSpec{Entity: "account", Currency: "EUR"}, export.Accounts)
		if err != nil {
			return err
		}
		peers := []string{"flat CSV file of order lines: " + flat.String(),
			fmt.Sprintf("flat CSV file of the export's accounts, %d bytes a row: %s", size/table.job.Counts.Created, table)}
		ratio := archive.rate() / flat.rate()
		b.add(row{operation: opArchive, clients: 1, ours: archive.String(), peers: peers,
			ratio: fmt.Sprintf("%.2f×", ratio), budget: "≥ 0.5× the order lines", met: ratio >= 0.5})
	}
	if b.selected(opArchiveMemory) {
		b.add(row{operation: opArchiveMemory, ours: fmt.Sprintf("%d MiB peak, excluding mapped files", archive.peakMiB),
			budget: "≤ 512 MiB", met: archive.peakMiB <= 512})
	}
	return nil
}

// extractFile writes the member of a ZIP file that has the base name of path to path, and returns its size in bytes.
func extractFile(zipFile, path string) (int, error) {
	archive, err := zip.OpenReader(zipFile)
	if err != nil {
		return 0, err
	}
	defer archive.Close()
	data, err := fs.ReadFile(archive, filepath.Base(path))
	if err != nil {
		return 0, err
	}
	return len(data), os.WriteFile(path, data, 0o600)
}

// importAtNewMaster imports a file into an empty cluster, whose only master runs in a child process.
func (b *bench) importAtNewMaster(ctx context.Context, file string, spec api.ImportSpec, minRows int) (r importResult, err error) {
	name := "import-" + filepath.Base(file)
	dir, err := b.subdir(name)
	if err != nil {
		return r, err
	}
	c := &cluster{dir: dir}
	if err := errors.Join(c.startMasters(ctx, 1, localHost), c.close()); err != nil {
		return r, err
	}
	child, _, err := startChild(ctx, c.members[0].settings, "user", b.profilePath(name))
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, child.stop()) }()
	if r, err = child.importFile(ctx, file, spec); err != nil {
		return r, err
	}
	if job := r.job; job.State != api.JobDone || job.Counts.Failed > 0 || job.Counts.Created < minRows {
		return r, fmt.Errorf("%s did not create all rows: %s, %+v, %+v, %v", name, job.State, job.Counts, job.Reasons, job.Error.Err())
	}
	return r, nil
}
