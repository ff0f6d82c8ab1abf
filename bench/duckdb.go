package main

import (
	"bufio"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// duckDBEnd is the line that the shell prints after each result.
const duckDBEnd = "-- end"

// A duckDBShell is DuckDB's command-line shell with an in-memory database. It runs only the reports, for
// one client. The shell avoids a dependency on cgo, at the cost of formatting each result as text.
type duckDBShell struct {
	cmd      *exec.Cmd
	in       io.WriteCloser
	out      *bufio.Scanner
	prepared map[string]string // statement names by SQL text
}

// startDuckDB starts the shell and loads the data set through CSV files in dir. The error wraps
// exec.ErrNotFound if DuckDB is not installed.
func startDuckDB(ctx context.Context, dir string, d *data) (_ *duckDBShell, err error) {
	s := &duckDBShell{cmd: exec.CommandContext(ctx, "duckdb", "-init", os.DevNull, "-batch", "-bail", "-list", "-noheader"),
		prepared: map[string]string{revenueSQL: "revenue", monthSQL: "one_month", pipelineSQL: "pipeline"}}
	for i, rc := range formulaCases {
		s.prepared[rc.sql] = "formula_" + strconv.Itoa(i)
	}
	s.cmd.Dir, s.cmd.Stderr = dir, os.Stderr
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	s.out = bufio.NewScanner(out)
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	if err := s.load(dir, d); err != nil {
		return nil, errors.Join(fmt.Errorf("load DuckDB: %w", err), s.close())
	}
	return s, nil
}

func (s *duckDBShell) load(dir string, d *data) error {
	statements := []string{strings.ReplaceAll(schemaSQL, " at ", ` "at" `)} // a reserved word in DuckDB
	for _, t := range d.tables() {
		if t.name != "orders" && t.name != "order_lines" && t.name != "opportunities" {
			continue
		}
		if err := t.writeCSV(filepath.Join(dir, t.name+".csv")); err != nil {
			return err
		}
		statements = append(statements, fmt.Sprintf("COPY %s FROM '%[1]s.csv' (HEADER false)", t.name))
	}
	for text, name := range s.prepared {
		statements = append(statements, fmt.Sprintf("PREPARE %s AS %s", name, text))
	}
	_, err := s.run(strings.Join(statements, ";\n"), nil)
	return err
}

func (t table) writeCSV(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := csv.NewWriter(f)
	for values := range t.rows {
		_ = w.Write(mapSlice(values, func(v any) string { return fmt.Sprint(v) })) // w.Error reports it
	}
	w.Flush()
	return errors.Join(w.Error(), f.Close())
}

func (s *duckDBShell) query(_ context.Context, _ int, text string, onRow func([]any), _ ...any) (int, error) {
	return s.run("EXECUTE "+s.prepared[text], onRow)
}

// run runs statements and returns the number of rows. It passes integers to onRow as int64.
func (s *duckDBShell) run(statements string, onRow func([]any)) (n int, err error) {
	if _, err := fmt.Fprintf(s.in, "%s;\n.print %s\n", statements, duckDBEnd); err != nil {
		return 0, err
	}
	for ; s.out.Scan(); n++ {
		if string(s.out.Bytes()) == duckDBEnd {
			return n, nil
		}
		if onRow != nil {
			onRow(mapSlice(strings.Split(s.out.Text(), "|"), func(cell string) any {
				if v, err := strconv.ParseInt(cell, 10, 64); err == nil {
					return v
				}
				return cell
			}))
		}
	}
	return n, errors.Join(errors.New("the DuckDB shell exited"), s.out.Err())
}

func (s *duckDBShell) close() error { return errors.Join(s.in.Close(), s.cmd.Wait()) }
