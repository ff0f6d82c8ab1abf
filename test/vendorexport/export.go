// Package vendorexport generates the data exports of other CRMs from one model of a company, and lists the records
// that importing them must produce. It shares no code or mappings with the importer, which it is used to test.
package vendorexport

import (
	"archive/zip"
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"
)

// An Export is the data of a company in the format of one vendor. Equal values give equal rows.
type Export struct {
	Vendor   *Vendor
	Seed     uint64
	Accounts int // the size of the company, from 10 to 25,000

	Newer     bool // made a month later, with edits to a quarter of the records, and two more deals
	Cycle     bool // three accounts are each other's parents
	Ambiguous bool // two accounts with contacts have the same name, even if the vendor exports links as names
}

// Write writes the export as a ZIP file.
func (x Export) Write(path string) (err error) {
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	archive := zip.NewWriter(out)
	defer func() { err = errors.Join(err, archive.Close(), out.Close()) }()
	for _, f := range x.Vendor.layouts() {
		if err := x.writeFile(archive, f); err != nil {
			return fmt.Errorf("write %s: %w", f.name, err)
		}
	}
	return nil
}

func (x Export) writeFile(archive *zip.Writer, f *layout) error {
	w, err := archive.Create(f.name)
	if err != nil {
		return err
	}
	if strings.HasSuffix(f.name, ".xlsx") {
		return x.writeWorkbook(w, f)
	}
	if err := x.writeCSV(w, f); err != nil || f.contentDir == "" {
		return err
	}
	for r := range x.records(f) {
		if w, err = archive.Create(f.contentDir + "/" + x.Vendor.text(r["id"])); err != nil {
			return err
		}
		if _, err := io.WriteString(w, r["content"].(string)); err != nil {
			return err
		}
	}
	return nil
}

// writeCSV quotes every cell, as the vendors do.
func (x Export) writeCSV(out io.Writer, f *layout) error {
	w := bufio.NewWriter(x.Vendor.encoding.NewEncoder().Writer(out))
	cells := make([]string, len(f.columns))
	writeRow := func(text func(column) string) {
		for i, c := range f.columns {
			cells[i] = strings.ReplaceAll(text(c), `"`, `""`)
		}
		fmt.Fprintf(w, "\"%s\"\n", strings.Join(cells, `","`))
	}
	writeRow(func(c column) string { return c.header })
	for r := range x.records(f) {
		writeRow(func(c column) string { return x.Vendor.text(x.cell(r, c)) })
	}
	return w.Flush()
}

// writeWorkbook writes typed cells, three hidden columns and a hidden sheet, like "Export to Excel" in Dynamics 365.
func (x Export) writeWorkbook(w io.Writer, f *layout) error {
	const sheet, hidden, shortDate = "Sheet1", "hiddenSheet", 14
	book := excelize.NewFile()
	dateStyle, styleErr := book.NewStyle(&excelize.Style{NumFmt: shortDate})
	_, err := book.NewSheet(hidden)
	err = errors.Join(err, styleErr, book.SetCellStr(hidden, "A1", f.kinds[0]+":c2lnbmF0dXJl:checksumLogicalName="),
		book.SetSheetVisible(hidden, false, true), book.SetColVisible(sheet, "A:C", false))
	row := 0
	writeRow := func(valueOf func(column) any) {
		row++
		for i, c := range f.columns {
			name, nameErr := excelize.CoordinatesToCellName(i+1, row)
			value := valueOf(c)
			err = errors.Join(err, nameErr, book.SetCellValue(sheet, name, x.Vendor.workbookValue(value)))
			if _, ok := value.(date); ok {
				err = errors.Join(err, book.SetCellStyle(sheet, name, name, dateStyle))
			}
		}
	}
	writeRow(func(c column) any { return c.header })
	for r := range x.records(f) {
		writeRow(func(c column) any { return x.cell(r, c) })
	}
	view := strings.Join(strings.Fields(f.name)[:2], " ")
	return errors.Join(err, book.SetSheetName(sheet, view), book.Write(w), book.Close())
}

func (v *Vendor) workbookValue(value any) any {
	switch value := value.(type) {
	case nil, int, float64:
		return value
	case money:
		return float64(value.cents) / 100
	case date:
		return value.Time
	case time.Time:
		return value.In(v.Zone)
	}
	return v.text(value)
}
