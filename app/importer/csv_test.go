package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// sharedDataDir is the directory of the public data sets, which are outside the repository.
const sharedDataDir = "../../../shared/data"

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// analyzeTable reads a whole file and ignores its rows.
func analyzeTable(name, entity string, r io.Reader, opts fileOptions) (analysis, error) {
	return analyzeFile(name, entity, r, opts, func(*fileTable) error { return nil }, func(fileRow) {})
}

// readAllRows reads all rows below the header.
func readAllRows(s *csvReader) ([][]string, error) {
	rows := [][]string{}
	for {
		row, err := s.next()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, row.cells)
	}
}

func csvCorpusDir(t *testing.T, part string) string {
	t.Helper()
	dir := filepath.Join(sharedDataDir, "csv-torture", part)
	if _, err := os.Stat(dir); err != nil {
		t.Skip("the csv-torture data set is not available")
	}
	return dir
}

// Every encoding yields the same 91 customers.
func TestEncodings(t *testing.T) {
	dir := csvCorpusDir(t, "encodings")
	want := func() [][]string {
		s, err := openCSV("utf8", bytes.NewReader(mustRead(t, filepath.Join(dir, "customers_utf8.csv"))), csvOptions{})
		must(t, err)
		rows, err := readAllRows(s)
		must(t, err)
		return rows
	}()
	if len(want) != 91 || !slices.Contains(want[4], "Berglunds snabbköp") {
		t.Fatalf("got %d customers with fifth row %q, want 91 with Berglunds snabbköp fifth", len(want), want[4])
	}
	for name, encoding := range map[string]string{
		"customers_cp1252_crlf.csv": "windows-1252", "customers_latin1.csv": "iso-8859-1", "customers_macroman_cr.csv": "macintosh",
		"customers_nfd_utf8.csv": "", "customers_semicolon_quoted_cp1252.csv": "windows-1252", "customers_sep_line_utf8.csv": "",
		"customers_tab_utf8.tsv": "", "customers_utf16be_bom.csv": "", "customers_utf16le_bom.csv": "", "customers_utf8_bom_crlf.csv": "",
		"customers_cp437.csv": "ibm437",
	} {
		s, err := openCSV(name, bytes.NewReader(mustRead(t, filepath.Join(dir, name))), csvOptions{encoding: encoding})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		rows, err := readAllRows(s)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		wantRows := want
		if name == "customers_cp437.csv" { // later rows have ? for letters outside cp437
			rows, wantRows = rows[:9], want[:9]
		}
		if diff := cmp.Diff(wantRows, rows); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	for _, name := range []string{"customers_cp1252_crlf.csv", "customers_latin1.csv"} { // without an encoding, the error says what to do
		_, err := analyzeTable(name, "", bytes.NewReader(mustRead(t, filepath.Join(dir, name))), fileOptions{})
		if err == nil || !strings.Contains(err.Error(), "--encoding windows-1252") || !strings.Contains(err.Error(), "line ") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func mustRead(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	must(t, err)
	return b
}

func TestSpectrum(t *testing.T) {
	dir := csvCorpusDir(t, "csv-spectrum")
	files, err := filepath.Glob(filepath.Join(dir, "csvs", "*.csv"))
	must(t, err)
	for _, name := range files {
		base := strings.TrimSuffix(filepath.Base(name), ".csv")
		text := bytes.TrimSpace(mustRead(t, filepath.Join(dir, "json", base+".json")))
		if text[0] == '{' { // a single row
			text = slices.Concat([]byte("["), text, []byte("]"))
		}
		var want []map[string]string
		must(t, json.Unmarshal(text, &want))
		s, err := openCSV(name, bytes.NewReader(mustRead(t, name)), csvOptions{})
		if err != nil {
			t.Errorf("%s: %v", base, err)
			continue
		}
		rows, err := readAllRows(s)
		if base == "location_coordinates" { // RFC 4180 forbids quotes in unquoted cells, and guessing would lose data
			if err == nil {
				t.Error(base + ": got no error, want one for the bare quote")
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", base, err)
			continue
		}
		got := []map[string]string{}
		for _, cells := range rows {
			m := map[string]string{}
			for i, c := range cells {
				m[s.header[i]] = c
			}
			got = append(got, m)
		}
		for _, m := range want { // line endings inside a cell are normalized to \n
			for k, v := range m {
				m[k] = strings.ReplaceAll(v, "\r\n", "\n")
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", base, diff)
		}
	}
}

func TestBadFilesAreRefused(t *testing.T) {
	dir := csvCorpusDir(t, "csv-test-data")
	for _, name := range []string{"bad-missing-quote.csv", "bad-quotes-with-unescaped-quote.csv", "bad-unescaped-quote.csv"} {
		_, err := analyzeTable(name, "", bytes.NewReader(mustRead(t, filepath.Join(dir, "csv", name))), fileOptions{})
		if err == nil || !strings.Contains(err.Error(), "line ") || !strings.Contains(err.Error(), "column ") {
			t.Errorf("%s: %v", name, err)
		}
	}
	// The other bad-* files are not tested. They have rows that are too short or too long, which fail
	// individually, or a wrong header that no reader can detect. All remaining files must be readable.
	files, err := filepath.Glob(filepath.Join(dir, "csv", "*.csv"))
	must(t, err)
	for _, name := range files {
		base := filepath.Base(name)
		if strings.HasPrefix(base, "bad-") {
			continue
		}
		if _, err := analyzeTable(base, "", bytes.NewReader(mustRead(t, name)), fileOptions{}); err != nil && !strings.Contains(err.Error(), "both named") && base != "all-empty.csv" {
			t.Errorf("%s: %v", base, err)
		}
	}
}

// The Pollock files use CSV dialects that cannot all be detected. Those that the options can describe must
// be read correctly, and the others must not hang the reader.
func TestPollock(t *testing.T) {
	dir := csvCorpusDir(t, "pollock")
	files, err := filepath.Glob(filepath.Join(dir, "csv", "*.csv"))
	must(t, err)
	supported := map[string]csvOptions{
		"file_field_delimiter_0x20.csv": {delimiter: " "}, "file_field_delimiter_0x3B.csv": {}, "file_field_delimiter_0x9.csv": {},
		"file_record_delimiter_0xA.csv": {}, "file_record_delimiter_0xD.csv": {}, "file_no_trailing_newline.csv": {}, "file_header_only.csv": {}, "file_one_data_row.csv": {}, "source.csv": {},
	}
	for _, name := range files {
		base := filepath.Base(name)
		opts, isSupported := supported[base]
		v, err := analyzeTable(base, "", bytes.NewReader(mustRead(t, name)), fileOptions{csvOptions: opts})
		if !isSupported {
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", base, err)
			continue
		}
		clean, err := analyzeTable(base, "", bytes.NewReader(mustRead(t, filepath.Join(dir, "clean", base))), fileOptions{})
		must(t, err)
		if v.rows != clean.rows {
			t.Errorf("%s: %d rows, want %d", base, v.rows, clean.rows)
		}
	}
}

func TestSheetErrors(t *testing.T) {
	for name, c := range map[string]struct{ content, want string }{
		"empty":      {"", "line 1, column 1: the file is empty"},
		"same name":  {"a,b,a\n", `columns 1 and 3 are both named "a"`},
		"bare quote": {"a,b\n1,2\"3\n", "line 2, column 4: a quote inside a cell"},
		"open quote": {"a,b\n1,2\n3,\"4\n5,6\n", "row at line 3 is not closed correctly"},
		"long row":   {"a,b\n1,\"" + strings.Repeat("x", 2<<20), "line 2, column 1: the row is longer than"},
		"binary":     {"a,b\n1,\x002\n", "NUL bytes"},
		"not UTF-8":  {"a,b\n1,2\n3,M\xfcnster\n", "line 3, column 2: not UTF-8"},
		"wide":       {strings.Repeat("x,", 1001) + "\n", "at most 1000"},
	} {
		_, err := analyzeTable("file.csv", "", strings.NewReader(c.content), fileOptions{})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// Spreadsheets export empty rows up to the last row that was ever used.
func TestSheet_SkipsEmptyRows(t *testing.T) {
	v, err := analyzeTable("file.csv", "", strings.NewReader("a,b\n1,2\n,\n3,4\n\" \",\n"), fileOptions{})
	if err != nil || v.rows != 2 {
		t.Errorf("got %d rows and error %v, want 2 rows", v.rows, err)
	}
}

func FuzzSheet(f *testing.F) {
	for _, s := range []string{"a,b\n1,2\n", "sep=;\na;b\n", "\xef\xbb\xbfa\tb\r\n\"1\n\"\t2", "\xff\xfea\x00,\x00", "a\rb\r\"c\"", "\"", "a,\"b\"\"c\"\n", "a,b\n1,2\n,\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := analyzeTable("file.csv", "", bytes.NewReader(b), fileOptions{})
		if err != nil {
			if crm.CodeOf(err) == "internal" {
				t.Errorf("unexpected internal error: %v", err)
			}
			return
		}
		s, err := openCSV("file.csv", bytes.NewReader(b), csvOptions{})
		must(t, err)
		rows, err := readAllRows(s)
		must(t, err)
		rows = slices.DeleteFunc(rows, func(cells []string) bool { return strings.TrimSpace(strings.Join(cells, "")) == "" })
		if len(rows) != v.rows {
			t.Errorf("analysis counted %d rows, but reading returned %d", v.rows, len(rows))
		}
	})
}
