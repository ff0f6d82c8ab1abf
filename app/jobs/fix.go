package jobs

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// previewed is how many rows tell how a file is written where only its beginning is shown.
const previewed = 1000

// Preview says what the first n rows of a job's file would come to. Of the file only the beginning is read.
func (j *Jobs) Preview(ctx context.Context, id int, spec api.ImportSpec, n int) (api.FileProfile, []api.PreviewRow, error) {
	plan, who, err := j.survey(ctx, id, spec, previewed)
	if err != nil {
		return api.FileProfile{}, nil, err
	}
	rows, err := plan.Preview(ctx, who, who.actor, n)
	return plan.FileProfile, rows, err
}

// Wrong returns the rows that failed from the skip-th on, at most n, and the header of their cells.
func (j *Jobs) Wrong(id, skip, n int) (header []string, rows []api.InvalidRow, err error) {
	j.mu.Lock()
	w, err := j.find(id)
	if err == nil && w.Mass != nil {
		err = misfit(w, "this job is a mass update and has no file")
	}
	comma := ','
	if err == nil && w.Found != nil && w.Found.Delimiter != "" {
		comma = []rune(w.Found.Delimiter)[0]
	}
	j.mu.Unlock()
	if err != nil {
		return nil, nil, err
	}
	f, err := j.Rejected(id, crm.RecordID.String)
	if crm.CodeOf(err) == crm.CodeNotFound {
		return []string{}, []api.InvalidRow{}, nil
	}
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	read := csv.NewReader(f)
	read.Comma, read.FieldsPerRecord = comma, -1
	header, err = read.Read()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, ofDisk("read failed rows", err)
	}
	own := slices.Index(header, importer.OwnColumns[0])
	if own < 0 || len(header) < own+3 { // the job has only begun to write it
		return []string{}, []api.InvalidRow{}, nil
	}
	rows = []api.InvalidRow{}
	for len(rows) < n {
		cells, err := read.Read()
		if errors.Is(err, io.EOF) || errors.Is(err, csv.ErrQuote) || err == nil && len(cells) < len(header) { // the job writes on
			break
		}
		if err != nil {
			return nil, nil, ofDisk("read failed rows", err)
		}
		if skip--; skip >= 0 {
			continue
		}
		row := api.InvalidRow{Code: crm.Code(cells[own+1]), Message: cells[own+2], Columns: []string{}, Cells: cells[:own]}
		row.Line, _ = strconv.Atoi(cells[own])
		if len(cells) > own+3 && cells[own+3] != "" {
			row.Columns = strings.Split(cells[own+3], "\n")
		}
		rows = append(rows, row)
	}
	return header[:own], rows, nil
}

const maxFixes = 20_000 // cells that are corrected one by one

// Fix has cells stand instead of those of the file of a job that has edited nothing yet.
func (j *Jobs) Fix(id int, cells []api.Correction) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	w, err := j.find(id)
	if err != nil {
		return api.Job{}, err
	}
	if w.State != api.JobUploaded && !w.DryRun || w.State.Active() {
		return api.Job{}, misfit(w, "cells are corrected before the import; this job is %s. Import the file of its failed rows", w.State)
	}
	fixes, err := j.fixes(id)
	if err != nil {
		return api.Job{}, err
	}
	n := len(cells)
	for _, row := range fixes {
		n += len(row)
	}
	if n > maxFixes {
		return api.Job{}, misfit(w, "at most %d cells are corrected one by one; correct the file, and upload it again", maxFixes)
	}
	for _, c := range cells {
		if fixes[c.Line] == nil {
			fixes[c.Line] = map[string]string{}
		}
		fixes[c.Line][c.Column] = c.Cell
	}
	w.plan = nil
	return cloneJob(&w.Job), ofDisk("correct cells", j.keepFixes(id, fixes))
}

// fixes reads the cells that were corrected.
func (j *Jobs) fixes(id int) (importer.Fixes, error) {
	fixes := importer.Fixes{}
	f, err := j.open(j.path(id, fixesName), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return fixes, nil
	}
	if err != nil {
		return nil, ofDisk("read corrected cells", err)
	}
	defer f.Close()
	return fixes, ofDisk("read corrected cells", json.NewDecoder(f).Decode(&fixes))
}

func (j *Jobs) keepFixes(id int, fixes importer.Fixes) error {
	path := j.path(id, fixesName)
	f, err := j.open(path+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(fixes), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}
