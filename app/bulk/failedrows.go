package bulk

import (
	"archive/zip"
	"context"
	"encoding/csv"
	"io"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// jobfile.FailedRows has one CSV table, with its header, for each step that has failed rows. checkpoint.StepEnds separates
// them.

// A failedRowsWriter writes failed rows to a CSV file that can be corrected and imported.
type failedRowsWriter struct {
	f             *jobfile.File
	csv           *csv.Writer
	columns       []int
	headerWritten bool
	prefix        string // precedes the header
	header        []string
	size          int64 // bytes that are durable
}

// openFailedRows truncates the file of failed rows to the checkpoint, and returns a writer for the current step.
func (fst *fileStore) openFailedRows(entry *jobEntry, p importer.FailedRowFormat) (*failedRowsWriter, error) {
	start, size := int64(0), entry.FailedRowsBytes
	if n := entry.step(); n > 0 {
		start = entry.StepEnds[n-1]
	}
	f, err := fst.openForAppend(fst.path(entry.ID, jobfile.FailedRows), size)
	if err != nil {
		return nil, err
	}
	r := &failedRowsWriter{f: f, csv: csv.NewWriter(f), prefix: p.Prefix, headerWritten: size > start, size: size}
	r.header, r.columns = p.Header, p.Columns
	if p.Delimiter != "" {
		r.csv.Comma = []rune(p.Delimiter)[0]
	}
	return r, nil
}

// add durably writes the failed rows, and returns the file's size.
func (r *failedRowsWriter) add(list []importer.Problem) (size int64, err error) {
	for _, p := range list {
		if p.Code == "" {
			continue
		}
		if !r.headerWritten {
			r.headerWritten = true
			if _, err := io.WriteString(r.f, r.prefix); err != nil {
				return 0, err
			}
			if err := r.csv.Write(append(slices.Clone(r.header), importer.ErrorColumns...)); err != nil {
				return 0, err
			}
		}
		cells := make([]string, len(r.columns), len(r.columns)+len(importer.ErrorColumns))
		for to, from := range r.columns {
			if from < len(p.Cells) {
				cells[to] = p.Cells[from]
			}
		}
		if err := r.csv.Write(append(cells, strconv.Itoa(p.Line), string(p.Code), p.Message, strings.Join(p.Columns, "\n"), p.Formats)); err != nil {
			return 0, err
		}
	}
	if r.csv.Flush(); r.csv.Error() != nil {
		return 0, r.csv.Error()
	}
	if size, err = r.f.Seek(0, io.SeekCurrent); err == nil && size > r.size {
		r.size, err = size, r.f.Sync()
	}
	return size, err
}

// zipFailedRows writes each table of a job's failed rows under the name of its source file, so that the archive can be
// corrected and imported. A further table from the same file goes in a folder that is named after its entity.
func (j *Jobs) zipFailedRows(w io.Writer, id int, tables io.Reader) error {
	j.table.mu.Lock()
	entry, err := j.table.find(id)
	if err != nil {
		j.table.mu.Unlock()
		return err
	}
	job, ends := cloneJob(&entry.Job), append(slices.Clone(entry.StepEnds), entry.FailedRowsBytes)
	j.table.mu.Unlock()
	archive, taken, start := zip.NewWriter(w), map[string]bool{}, int64(0)
	for i, end := range ends {
		if end <= start {
			continue
		}
		step := job.Reconciliation[i]
		name := strings.TrimSuffix(step.File, path.Ext(step.File)) + ".csv"
		for taken[name] {
			name = step.Entity + "/" + name
		}
		member, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: job.UpdatedAt})
		if err == nil {
			_, err = io.CopyN(member, tables, end-start)
		}
		if err != nil {
			return err
		}
		taken[name], start = true, end
	}
	return archive.Close()
}

// FailedRows opens the file of failed rows, which may still be growing. For a mass update, it calls
// disclose to format each record id, so that the caller can record the disclosure in the audit log.
func (j *Jobs) FailedRows(ctx context.Context, id int, disclose func(entity string, id crm.RecordID) string) (io.ReadCloser, error) {
	job, err := j.Get(ctx, id, 0)
	if err != nil {
		return nil, err
	}
	if !job.HasFailedRows {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: "job " + strconv.Itoa(id), Message: "the job has no failed rows"}
	}
	if job.Mass != nil {
		return j.massUpdateFailedRows(ctx, id, disclose)
	}
	return j.readFile(ctx, id, jobfile.FailedRows)
}

// readFile opens a file of a job or of a copy for reading.
func (j *Jobs) readFile(ctx context.Context, id int, name string) (io.ReadCloser, error) {
	if _, r := j.table.lookup(id); r.Source.Exists() {
		return j.files.openSnapshotFile(ctx, r.Source, name)
	}
	return j.files.openFile(j.files.path(id, name), os.O_RDONLY)
}
