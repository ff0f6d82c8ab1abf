package importer

import (
	"archive/zip"
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/crm"
)

// The workbook is realistic: empty rows above the header, dates in various formats, numbers that are
// displayed rounded, and an empty column.
func TestWorkbook(t *testing.T) {
	f := excelize.NewFile()
	defer f.Close()
	day := time.Date(2026, 4, 3, 0, 0, 0, 0, time.UTC)
	style := func(format string) int {
		id, err := f.NewStyle(&excelize.Style{CustomNumFmt: &format})
		must(t, err)
		return id
	}
	for cell, c := range map[string]struct {
		value  any
		format string
	}{
		"A3": {"Date", ""}, "B3": {"At", ""}, "C3": {"Rounded", ""}, "D3": {"Money", ""}, "E3": {"Share", ""}, "F3": {"Number", ""}, "G3": {"Notes", ""},
		"A4": {day, "dd/mm/yyyy"}, "B4": {day.Add(15*time.Hour + 4*time.Minute), "m/d/yy h:mm"}, "C4": {1234.56, "#,##0"}, "D4": {12.5, `#,##0.00" EUR"`}, "E4": {0.125, "0%"},
		"F4": {123456789, "000-00-0000"},
		"A6": {day, "d. mmmm yyyy"}, "F6": {"0042", ""},
	} {
		must(t, f.SetCellValue("Sheet1", cell, c.value))
		if c.format != "" {
			must(t, f.SetCellStyle("Sheet1", cell, cell, style(c.format)))
		}
	}
	var b bytes.Buffer
	_, err := f.WriteTo(&b)
	must(t, err)
	var got [][]string
	_, err = analyzeFile("a.xlsx", "", &b, fileOptions{}, func(t *fileTable) error { got = append(got, t.header); return nil },
		func(row fileRow) { got = append(got, row.cells) })
	must(t, err)
	want := [][]string{
		{"Date", "At", "Rounded", "Money", "Share", "Number", "Notes"},
		{"2026-04-03", "2026-04-03 15:04:00", "1234.56", "12.50 EUR", "0.125", "123456789", ""},
		{"2026-04-03", "", "", "", "", "0042", ""},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A tiny workbook may claim to decompress to gigabytes.
func TestWorkbook_TooLarge(t *testing.T) {
	for _, c := range []struct {
		part  string
		size  uint64
		parts int
	}{{"xl/media/image1.png", 1 << 30, 1}, {"xl/worksheets/sheet%d.xml", maxXMLInMemory, 20}} {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for range c.parts {
			_, err := z.CreateRaw(&zip.FileHeader{Name: c.part, UncompressedSize64: c.size})
			must(t, err)
		}
		must(t, z.Close())
		if _, err := openWorkbook("a.xlsx", &b, t.TempDir()); crm.CodeOf(err) != crm.CodeTooLarge {
			t.Errorf("%s: got %v, want code too_large", c.part, err)
		}
	}
}
