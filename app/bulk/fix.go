package bulk

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// InvalidRows returns the header and up to n failed rows, after skipping the first skip rows. It returns
// fewer if they exceed importer.MaxResponseBytes.
func (j *Jobs) InvalidRows(ctx context.Context, id, skip, n int) (header []string, rows []api.InvalidRow, err error) {
	j.table.mu.Lock()
	entry, err := j.table.find(id)
	if err == nil && entry.Mass != nil {
		err = stateError(entry, "this job is a mass update and has no file")
	} else if err == nil && entry.File.Archive {
		err = errArchive
	}
	comma := ','
	if err == nil && entry.Profile != nil && entry.Profile.Delimiter != "" {
		comma = []rune(entry.Profile.Delimiter)[0]
	}
	j.table.mu.Unlock()
	if err != nil {
		return nil, nil, err
	}
	f, err := j.FailedRows(ctx, id, func(_ string, record crm.RecordID) string { return record.String() })
	if crm.CodeOf(err) == crm.CodeNotFound {
		return []string{}, []api.InvalidRow{}, nil
	}
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	text := transform.NewReader(f, unicode.BOMOverride(transform.Nop))
	reader := csv.NewReader(text)
	reader.Comma, reader.FieldsPerRecord = comma, -1
	header, err = reader.Read()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, diskError("read failed rows", err)
	}
	errorColumn := slices.Index(header, importer.ErrorColumns[0])
	if errorColumn < 0 || len(header) < errorColumn+3 { // the job is still writing the header
		return []string{}, []api.InvalidRow{}, nil
	}
	rows = []api.InvalidRow{}
	for size := 0; len(rows) < n && size < importer.MaxResponseBytes; {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) || errors.Is(err, csv.ErrQuote) || err == nil && len(cells) < len(header) { // the job is still writing this row
			break
		}
		if err != nil {
			return nil, nil, diskError("read failed rows", err)
		}
		if skip--; skip >= 0 {
			continue
		}
		for _, c := range cells {
			size += len(c)
		}
		row := api.InvalidRow{Code: crm.Code(cells[errorColumn+1]), Message: cells[errorColumn+2], Columns: []string{}, Cells: cells[:errorColumn]}
		row.Line, _ = strconv.Atoi(cells[errorColumn])
		if len(cells) > errorColumn+3 && cells[errorColumn+3] != "" {
			row.Columns = strings.Split(cells[errorColumn+3], "\n")
		}
		rows = append(rows, row)
	}
	return header[:errorColumn], rows, nil
}

// Limits on the corrected cells of a job.
const (
	maxFixes    = 20_000
	maxFixBytes = 8 << 20
)

// Fix replaces cells of a job's file. The job must not have changed any records yet.
func (j *Jobs) Fix(id int, cells []api.Correction) (api.Job, error) {
	j.table.mu.Lock()
	defer j.table.mu.Unlock()
	entry, err := j.table.find(id)
	if err != nil {
		return api.Job{}, err
	}
	if entry.File.Archive {
		return api.Job{}, errArchive
	}
	if entry.State != api.JobUploaded && !entry.DryRun || entry.State.Active() {
		return api.Job{}, stateError(entry, "cells can be corrected only before the import, and this job is %s; "+
			"correct and import its file of failed rows instead", entry.State)
	}
	fixes, err := j.files.loadFixes(id)
	if err != nil {
		return api.Job{}, err
	}
	n := len(cells)
	for _, row := range fixes {
		n += len(row)
	}
	if n > maxFixes {
		return api.Job{}, stateError(entry, "at most %d cells can be corrected individually; correct the file, and upload it again", maxFixes)
	}
	for _, c := range cells {
		if fixes[c.Line] == nil {
			fixes[c.Line] = map[string]string{}
		}
		fixes[c.Line][c.Column] = c.Cell
	}
	size := 0
	for _, row := range fixes {
		for column, cell := range row {
			size += len(column) + len(cell)
		}
	}
	if size > maxFixBytes {
		message := fmt.Sprintf("the corrections exceed %d MiB; correct the file, and upload it again", maxFixBytes>>20)
		return api.Job{}, &crm.Error{Code: crm.CodeTooLarge, Item: "cells", Message: message}
	}
	entry.plan = nil
	return cloneJob(&entry.Job), diskError("correct cells", j.files.saveFixes(id, fixes))
}

// loadFixes returns the cells of a job's file that the user has corrected.
func (fst *fileStore) loadFixes(id int) (importer.Fixes, error) {
	fixes := importer.Fixes{}
	f, err := fst.openFile(fst.path(id, jobfile.Fixes), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return fixes, nil
	}
	if err != nil {
		return nil, diskError("read corrected cells", err)
	}
	defer f.Close()
	return fixes, diskError("read corrected cells", json.NewDecoder(f).Decode(&fixes))
}

func (fst *fileStore) saveFixes(id int, fixes importer.Fixes) error {
	path := fst.path(id, jobfile.Fixes)
	f, err := fst.openFile(path+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC)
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
