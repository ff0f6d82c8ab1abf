package importer

import (
	"archive/zip"
	"bytes"
	"html"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/client/api"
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
		"A4": {day, "dd/mm/yyyy"}, "B4": {day.Add(15*time.Hour + 4*time.Minute), "m/d/yy h:mm"},
		"C4": {1234.56, "#,##0"}, "D4": {12.5, `#,##0.00" EUR"`}, "E4": {0.125, "0%"}, "F4": {123456789, "000-00-0000"},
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
	_, err = analyzeFile(t.Context(), "a.xlsx", "", &b, fileOptions{}, func(t *fileTable) error { got = append(got, t.header); return nil },
		func(row fileRow) { got = append(got, row.cells) })
	must(t, err)
	want := [][]string{
		{"Date", "At", "Rounded", "Money", "Share", "Number", "Notes"},
		{"2026-04-03", "2026-04-03 15:04:00", "1234.56", "12.50 EUR", "12.5%", "123-45-6789", ""},
		{"2026-04-03", "", "", "", "", "0042", ""},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// sheetXML returns a workbook with a hidden sheet, followed by a sheet with the header and one cell per row.
// Style 1 has the given number format.
func sheetXML(t *testing.T, settings, format, header string, cells ...string) string {
	rows := `<row><c t="inlineStr"><is><t>` + header + `</t></is></c></row>`
	for _, c := range cells {
		rows += "<row>" + c + "</row>"
	}
	return workbookOf(t, settings, format, `<si><t>12,50</t></si><si><r><t>東</t></r><r><t>京_x000A_都</t></r><rPh><t>トウキョウ</t></rPh></si>`, rows)
}

// workbookOf is like sheetXML, but takes the XML of the shared strings and of all rows.
func workbookOf(t *testing.T, settings, format, shared, rows string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for name, content := range map[string]string{
		"_rels/.rels": `<Relationships><Relationship Type="x/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="1" Type="x/worksheet" Target="hidden.xml"/><Relationship Id="2" Type="x/worksheet" Target="/xl/sheet.xml"/>` +
			`<Relationship Type="x/styles" Target="styles.xml"/><Relationship Type="x/sharedStrings" Target="strings.xml"/></Relationships>`,
		"xl/workbook.xml": `<workbook xmlns:r="r">` + settings + `<sheets><sheet state="hidden" r:id="1"/><sheet r:id="2"/></sheets></workbook>`,
		"xl/styles.xml": `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="` + html.EscapeString(format) +
			`"/></numFmts><cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="14"/></cellXfs></styleSheet>`,
		"xl/strings.xml": `<sst>` + shared + `</sst>`,
		"xl/hidden.xml":  `<worksheet/>`,
		"xl/sheet.xml":   `<worksheet><sheetData>` + rows + `</sheetData></worksheet>`,
	} {
		w, err := z.Create(name)
		must(t, err)
		_, err = io.WriteString(w, content)
		must(t, err)
	}
	must(t, z.Close())
	return b.String()
}

func TestWorkbook_NumberFormats(t *testing.T) {
	for _, c := range []struct{ path, format, stored, want string }{
		{"opportunity.amount", "General", "61.879999999999995", "61.88 CAD"},
		{"opportunity.amount", "General", "9.9999999999994316E-2", "0.1 CAD"},
		{"opportunity.amount", "General", "5.5511151231257827E-17", "0 CAD"},
		{"opportunity.amount", "0.00", "33.333333333333336", "33.333333333 CAD"},
		{"opportunity.amount", `_("$"* #,##0.00_);_("$"* \(#,##0.00\)`, "-20", "-20.00 CAD"},
		{"opportunity.amount", `[$$-409]#,##0`, "20", "20 USD"},
		{"opportunity.amount", `#,##0.00\ [$€-407]`, "2.125", "2.125 EUR"},
		{"opportunity.amount", `#,##0.00 USD`, "2", "2.00 USD"},
		{"opportunity.amount", `#,##0,"k"`, "45000", "45000 CAD"},
		{"opportunity.probability", "0%", "0.15", "15"},
		{"opportunity.probability", "0.0%", "7.0000000000000007E-2", "7"},
		{"opportunity.probability", `0.0"%"`, "0.5", "0.5"},
		{"opportunity.probability", "General", "0.5", "!--percentages"},
		{"shipment.weight", "0%", "0.15", "0.15"},
		{"shipment.weight", `0" kg"`, "12", "12"},
		{"contact.birthdate", "d-mmm", "29358", "1980-05-17"},
		{"contact.birthdate", "mmmm", "59", "1900-02-28"},
		{"contact.birthdate", "yyyy-mm-dd", "60", "!not a date"},
		{"contact.birthdate", "General", "29358", "!not a date"},
		{"contact.birthdate", "h:mm", "0.5", "!not a date"},
		{"activity.at", "m/d/yy h:mm", "46569.375", "2027-07-01T07:00:00.000Z"},
		{"activity.at", `yyyy-mm-dd hh:mm:ss" UTC"`, "46569", "2027-07-01T00:00:00.000Z"},
		{"activity.at", `yyyy-mm-dd hh:mm:ss" UTC-03:30"`, "46569", "2027-07-01T03:30:00.000Z"},
		{"activity.subject", "h:mm AM/PM", "0.89583333333333337", "21:30"},
		{"activity.subject", "[h]:mm:ss", "1.5", "36:00:00"},
		{"account.external_id", "00000", "154", "00154"},
		{"account.external_id", `"INV-"0000`, "42", "INV-0042"},
		{"account.external_id", "General", "1.23456789012E+11", "123456789012"},
		{"account.external_id", "0", "1234567890123456789", "1234567890123456789"},
		{"account.external_id", "0", "1.23456789012345E+18", "!rounded this long number"},
		{"account.phone", `[<=9999999]###\-####;\(###\)\ ###\-####`, "4155551234", "(415) 555-1234"},
	} {
		t.Run(c.format+" "+c.stored, func(t *testing.T) {
			entity, field, _ := strings.Cut(c.path, ".")
			file := sheetXML(t, "", c.format, field, `<c s="1"><v>`+c.stored+`</v></c>`)
			wantValues(t, planOf(t, file, api.ImportSpec{Entity: entity, Currency: "CAD", Zone: "Europe/Oslo"}), field, c.want)
		})
	}
}

func TestWorkbook_CellTypes(t *testing.T) {
	for _, c := range []struct {
		path, settings string
		cells          []string
		want           string
	}{
		{"opportunity.amount", "", []string{`<c><v>2.125</v></c>`, `<c t="s"><v>0</v></c>`, `<c t="str"><v>1.200</v></c>`}, "2.125 | 12.50 | 1200"},
		{"contact.birthdate", `<workbookPr date1904="true"/>`,
			[]string{`<c s="2"><v>27896</v></c>`, `<c s="2"><v>0</v></c>`, `<c t="d"><v>1980-05-17T00:00:00</v></c>`},
			"1980-05-17 | 1904-01-01 | 1980-05-17"},
		{"activity.done", "", []string{`<c t="b"><v>1</v></c>`, `<c t="b"><v>0</v></c>`}, "true | false"},
		{"account.description", "",
			[]string{`<c t="s"><v>1</v></c>`, `<c t="e"><f>1/0</f><v>#DIV/0!</v></c>`, `<c t="str"><f>A1</f><v>#1</v></c>`},
			"東京\n都 | !error #DIV/0! | #1"},
		{"account.description", "",
			[]string{`<c><f>A1</f></c>`, `<c><f>A1</f><v/></c>`, `<c t="str"><f t="shared"/></c>`, `<c><f>A1</f><v>0</v></c>`},
			"!no cached value | !no cached value | !no cached value | 0"},
		{"account.description", `<calcPr fullCalcOnLoad="1"/>`, []string{`<c><f>A1</f><v>0</v></c>`}, "!no cached value"},
	} {
		entity, field, _ := strings.Cut(c.path, ".")
		wantValues(t, planOf(t, sheetXML(t, c.settings, "", field, c.cells...), api.ImportSpec{Entity: entity}), field, c.want)
	}
}

func TestWorkbook_ExportedPercentagesAreUnambiguous(t *testing.T) {
	e := builtinSchema(t).Entity("opportunity")
	f := e.Field("probability")
	for _, text := range []string{"0", "0.5", "1", "1.00", "20"} {
		v, err := f.ParseText(text)
		must(t, err)
		rec := &crm.Record{}
		rec.SetCell(crm.Cell{Field: f.ID, Value: v})
		var file strings.Builder
		w, err := NewWriter(&file, e, ExportOptions{Format: XLSX, Fields: []string{f.Name}}, nil)
		must(t, err)
		must(t, w.Add(rec))
		must(t, w.Close(&file))
		wantValues(t, planOf(t, file.String(), api.ImportSpec{Entity: e.Name}), f.Name, v.String())
	}
}

// A tiny workbook may claim to decompress to gigabytes.
func TestWorkbook_TooLarge(t *testing.T) {
	file := sheetXML(t, "", "", "name")
	original, err := zip.NewReader(strings.NewReader(file), int64(len(file)))
	must(t, err)
	for _, large := range []string{"xl/styles.xml", "xl/strings.xml", "xl/sheet.xml"} {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for _, part := range original.File {
			if part.Name == large {
				_, err = z.CreateRaw(&zip.FileHeader{Name: large, UncompressedSize64: 3 << 30})
			} else {
				err = z.Copy(part)
			}
			must(t, err)
		}
		must(t, z.Close())
		if _, err := openWorkbook(t.Context(), "a.xlsx", &b, fileOptions{}); crm.CodeOf(err) != crm.CodeTooLarge {
			t.Errorf("%s: got %v, want code too_large", large, err)
		}
	}
}

const nameHeaderXML = `<row><c t="str"><v>name</v></c></row>`

func TestWorkbook_HostileXML(t *testing.T) {
	long := strings.Repeat("x", maxTokenBytes/2+1)
	for name, c := range map[string]struct {
		shared, rows string
		want         crm.Code
	}{
		"nested strings":   {strings.Repeat("<a>", maxXMLDepth), "", crm.CodeTooLarge},
		"nested rows":      {"", strings.Repeat("<a><row/>", maxXMLDepth), crm.CodeTooLarge},
		"attributes":       {"", "<row" + strings.Repeat(` a=""`, maxAttributes+1) + "/>", crm.CodeTooLarge},
		"long tag":         {`<si a="` + long + long + long + `"/>`, "", crm.CodeTooLarge},
		"long string":      {"<si><t>" + long + "</t><t>" + long + "</t></si>", "", crm.CodeTooLarge},
		"unclosed element": {"", "<row><c>", crm.CodeInvalid},
	} {
		file := workbookOf(t, "", "", c.shared, nameHeaderXML+c.rows)
		if _, err := analyzeTable("a.xlsx", "", strings.NewReader(file), fileOptions{}); crm.CodeOf(err) != c.want {
			t.Errorf("%s: got %v, want code %s", name, err, c.want)
		}
	}
}

func TestWorkbook_MalformedRowFailsAlone(t *testing.T) {
	const acme = `<c t="str"><v>Acme</v></c>`
	for name, c := range map[string]struct{ row, want string }{
		"reference":       {`<row><c r="2A"><v>1</v></c></row>`, `!reference "2A" is not valid`},
		"column name":     {`<row><c r="ZZZZZZZZZZZZZZ2"><v>1</v></c></row>`, "!is not valid"},
		"past the sheet":  {`<row><c r="XFE2"><v>1</v></c></row>`, "!is not valid"},
		"past the header": {"<row>" + acme + acme + "</row>", "!2 cells"},
		"too many cells":  {"<row>" + strings.Repeat("<c/>", excelize.MaxColumns) + acme + "</row>", "!beyond the last column"},
		"row number":      {`<row r="9223372036854775807">` + acme + "</row>", "Acme"},
	} {
		t.Run(name, func(t *testing.T) {
			file := workbookOf(t, "", "", "", nameHeaderXML+c.row+`<row><c t="str"><v>Bolt</v></c></row>`)
			p := planOf(t, file, api.ImportSpec{Entity: "account"})
			wantValues(t, p, "name", c.want+" | Bolt")
			if line := itemsOf(t, p)[0].row.line; line != 2 {
				t.Errorf("the row is at line %d, want 2", line)
			}
		})
	}
}

// A short row can refer to a long shared string many times.
func TestWorkbook_LongRowFailsAlone(t *testing.T) {
	rows := nameHeaderXML + "<row>" + strings.Repeat(`<c t="s"><v>0</v></c>`, 100) + `</row><row><c t="str"><v>Acme</v></c></row>`
	file := workbookOf(t, "", "", "<si><t>"+strings.Repeat("x", 30_000)+"</t></si>", rows)
	wantValues(t, planOf(t, file, api.ImportSpec{Entity: "account"}), "name", "!"+longRow+" | Acme")
}

// FuzzWorkbook varies the XML, because a changed byte of the archive would only fail its checksum.
func FuzzWorkbook(f *testing.F) {
	f.Add(`[<=99]00;#,##0.00\ [$€-407]`, `<si><t>a_x000D_</t></si>`, `<row r="3"><c r="A3" s="1"><v>1.5E3</v></c><c t="s"><v>0</v></c></row>`)
	f.Add(`[h]:mm`, `<si><rPh/></si>`, `<row><c s="1"><f>A1</f><v>-0.5</v></c></row><row><c s="2"><v>60</v></c></row>`)
	f.Fuzz(func(t *testing.T, format, shared, rows string) {
		end := int64(0)
		file := strings.NewReader(workbookOf(t, "", format, shared, nameHeaderXML+rows))
		_, err := analyzeFile(t.Context(), "a.xlsx", "", file, fileOptions{}, func(*fileTable) error { return nil }, func(row fileRow) {
			if row.end <= end || len(row.cells) != 1 {
				t.Errorf("the row after %d ends at %d and has %d cells, want a later end and 1 cell", end, row.end, len(row.cells))
			}
			end = row.end
		})
		if code := crm.CodeOf(err); err != nil && code != crm.CodeInvalid && code != crm.CodeTooLarge {
			t.Errorf("got %v, want code invalid or too_large", err)
		}
	})
}
