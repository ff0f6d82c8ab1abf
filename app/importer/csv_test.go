package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client/api"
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
	return analyzeFile(context.Background(), name, entity, r, opts, func(*fileTable) error { return nil }, func(fileRow) {})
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
		if base == "location_coordinates" { // the expected result has another phone number than the file
			want[0]["Contact Phone Number"] = "2095257564"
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

func TestBadRowsAreFlagged(t *testing.T) {
	dir := csvCorpusDir(t, "csv-test-data")
	for _, name := range []string{"bad-missing-quote.csv", "bad-quotes-with-unescaped-quote.csv", "bad-header-less-fields.csv", "bad-header-more-fields.csv"} {
		malformed := ""
		content := bytes.NewReader(mustRead(t, filepath.Join(dir, "csv", name)))
		onTable := func(*fileTable) error { return nil }
		onRow := func(row fileRow) { malformed = row.malformed }
		_, err := analyzeFile(t.Context(), name, "", content, fileOptions{}, onTable, onRow)
		if err != nil || malformed == "" {
			t.Errorf("%s: got error %v and no malformed row", name, err)
		}
	}
	// The other bad-* files have a bare quote, or a wrong header that no reader can detect. All remaining files
	// must be readable.
	files, err := filepath.Glob(filepath.Join(dir, "csv", "*.csv"))
	must(t, err)
	for _, name := range files {
		base := filepath.Base(name)
		if strings.HasPrefix(base, "bad-") {
			continue
		}
		_, err := analyzeTable(base, "", bytes.NewReader(mustRead(t, name)), fileOptions{})
		if err != nil && !strings.Contains(err.Error(), "both named") && base != "all-empty.csv" {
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
		"file_record_delimiter_0xA.csv": {}, "file_record_delimiter_0xD.csv": {}, "file_no_trailing_newline.csv": {},
		"file_header_only.csv": {}, "file_one_data_row.csv": {}, "source.csv": {},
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
		"open quote": {"a,\"b\n1,2\n", "line 1, column 1: in the header, a quoted cell is not closed"},
		"binary":     {"a\x00,\x00b\x00\n", "NUL bytes"},
		"not UTF-8":  {"a,M\xfcnster\n", "line 1, column 2: not UTF-8"},
		"wide":       {strings.Repeat("x,", 1001) + "\n", "at most 1000"},
	} {
		_, err := analyzeTable("file.csv", "", strings.NewReader(c.content), fileOptions{})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestCSV_MalformedRowAffectsNoOtherRow(t *testing.T) {
	for name, c := range map[string]struct{ rows, want string }{
		"bare quote":             {"A,Monitor 24\" wide\nB,5' 2\"\n", `Monitor 24" wide | 5' 2"`},
		"spaces around quotes":   {"A, \"Acme, Inc\" \n", "Acme, Inc"},
		"text formula":           {"A,=\"0042\"\n", "0042"},
		"several lines":          {"A,\"one\r\n\r\ntwo, \"\"2\"\"\"\r\nB,b", "one\n\ntwo, \"2\" | b"},
		"wrong cell counts":      {"A\nB,b,c\nC,c\n", "!has 1 cells | !has 3 cells | c"},
		"never closed":           {"A,\"a\nB,b\nC,c\n", "!not closed | b | c"},
		"before a quoted cell":   {"A,\"a\nB,b\nC,\"c\nc\"\nD,d\n", "!not closed | b | c\nc | d"},
		"before an empty cell":   {"A,\"a\nB,\"\"\nC,c\n", "!not closed |  | c"},
		"closed by an inch mark": {"A,\"a\nB,b\nC,24\"\nD,d\n", `!not closed | b | 24" | d`},
		"single quote inside":    {"A,\"a \"big\" one\"\nB,b\n", "!not closed | b"},
		"cut off":                {"A,a\nB,\"one\ntwo", "a | !not closed"},
		"long row":               {"A," + strings.Repeat("x", 2<<20) + "\nB,b\n", "!longer than | b"},
		"invalid bytes":          {"A,Münster\nB,M\xfcnster\nC,c\n", "Münster | !not UTF-8 | c"},
		"another encoding":       {"A,M\xfcnster\nB,\x81\n", "Münster | !not valid in the file's encoding"},
		"NUL bytes":              {"A,a\x00\x00\x00\nB,b\n", "!control character | b"},
	} {
		t.Run(name, func(t *testing.T) {
			wantValues(t, planOf(t, "external_id,description\n"+c.rows, api.ImportSpec{Entity: "account"}), "description", c.want)
		})
	}
	p := planOf(t, "external_id,description\nA,\"a\nB,24\"\n", api.ImportSpec{Entity: "account"})
	if len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "lines 2 and 3 are read as one row") {
		t.Errorf("a valid quoted cell that looks like two rows: got warnings %q", p.Warnings)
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
	for _, s := range []string{
		"a,b\n1,2\n", "sep=;\na;b\n", "\xef\xbb\xbfa\tb\r\n\"1\n\"\t2", "\xff\xfea\x00,\x00",
		"a\rb\r\"c\"", "\"", "a,\"b\"\"c\"\n", "a,b\n1,2\n,\n",
	} {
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
		rows, end := 0, int64(0)
		_, err = analyzeFile(t.Context(), "file.csv", "", bytes.NewReader(b), fileOptions{}, func(*fileTable) error { return nil }, func(row fileRow) {
			if row.end <= end {
				t.Errorf("the row at line %d ends at %d, not after %d", row.line, row.end, end)
			}
			rows, end = rows+1, row.end
		})
		if err != nil || rows != v.rows {
			t.Errorf("analysis counted %d rows, but reading returned %d and error %v", v.rows, rows, err)
		}
	})
}
