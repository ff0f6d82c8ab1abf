package importer

import (
	"archive/zip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// withParts returns a workbook with a header row in which the given parts are replaced or added.
func withParts(t *testing.T, parts map[string]string) string {
	file := workbookOf(t, "", "", "", nameHeaderXML)
	original, err := zip.NewReader(strings.NewReader(file), int64(len(file)))
	must(t, err)
	var b strings.Builder
	z := zip.NewWriter(&b)
	for _, part := range original.File {
		if _, replaced := parts[part.Name]; !replaced {
			must(t, z.Copy(part))
		}
	}
	for name, content := range parts {
		header := &zip.FileHeader{Name: name}
		if strings.HasPrefix(name, "xl/") || strings.HasPrefix(name, "_rels/") {
			header.Method = zip.Deflate
		}
		w, err := z.CreateHeader(header)
		must(t, err)
		_, err = io.WriteString(w, content)
		must(t, err)
	}
	must(t, z.Close())
	return b.String()
}

// allocatedBy returns the bytes that fn allocates, which is an upper bound on its peak memory.
func allocatedBy(fn func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	fn()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// A small workbook that expands to far more than its size is rejected before it uses much memory.
func TestWorkbook_DecompressionBombs(t *testing.T) {
	rep := strings.Repeat
	sharedString := func(n int) string { return "<si><t>" + rep("x", n) + "</t></si>" }
	sheet := func(rows string) string { return "<worksheet>" + nameHeaderXML + rows + "</worksheet>" }
	manyParts := map[string]string{}
	for i := range 30_000 {
		manyParts[fmt.Sprint(i)] = ""
	}
	for name, c := range map[string]struct {
		parts map[string]string
		want  string
	}{
		"shared strings": {map[string]string{"xl/strings.xml": "<sst>" + rep(sharedString(30_000), 700) + "</sst>"}, "unpacks to more than 16 MiB"},
		"long cell":      {map[string]string{"xl/strings.xml": "<sst>" + sharedString(300_000) + "</sst>"}, "a cell is larger than 256 KiB"},
		"repeated string": {map[string]string{
			"xl/strings.xml": "<sst>" + sharedString(100_000) + "</sst>",
			"xl/sheet.xml":   sheet(rep(`<row><c t="s"><v>0</v></c></row>`, 2000)),
		}, "of text"},
		"styles":         {map[string]string{"xl/styles.xml": "<styleSheet><cellXfs>" + rep("<xf/>", 1_000_000) + "</cellXfs></styleSheet>"}, "elements"},
		"number formats": {map[string]string{"xl/styles.xml": "<styleSheet><numFmts>" + rep("<numFmt/>", 20_000) + "</numFmts></styleSheet>"}, "elements"},
		"sheets":         {map[string]string{"xl/workbook.xml": "<workbook><sheets>" + rep("<sheet/>", 1_000_000) + "</sheets></workbook>"}, "elements"},
		"relationships":  {map[string]string{"_rels/.rels": "<Relationships>" + rep("<Relationship/>", 500_000) + "</Relationships>"}, "elements"},
		"namespaces":     {map[string]string{"xl/strings.xml": rep(`<a xmlns:b="`+rep("x", 100_000)+`">`, 90)}, "too long"},
		"parts":          {manyParts, "parts"},
	} {
		file := withParts(t, c.parts)
		var err error
		allocated := allocatedBy(func() { _, err = analyzeTable("a.xlsx", "", strings.NewReader(file), fileOptions{}) })
		if crm.CodeOf(err) != crm.CodeTooLarge || !strings.Contains(err.Error(), c.want) || allocated > 40<<20 {
			t.Errorf("%s: a file of %d kB allocated %d MB and gave %v, want too_large with %q", name, len(file)/1000, allocated>>20, err, c.want)
		}
	}
}

// Padding defeats the limit on the compression ratio, but not the limit on shared strings.
func TestWorkbook_PaddedBomb(t *testing.T) {
	if testing.Short() {
		t.Skip("parses 70 MB of XML")
	}
	padding := make([]byte, 1<<20)
	rand.Read(padding)
	stringTable := "<sst>" + strings.Repeat("<si><t>"+strings.Repeat("x", 100_000)+"</t></si>", 700) + "</sst>"
	file := withParts(t, map[string]string{"padding": string(padding), "xl/strings.xml": stringTable})
	_, err := analyzeTable("a.xlsx", "", strings.NewReader(file), fileOptions{})
	if crm.CodeOf(err) != crm.CodeTooLarge || !strings.Contains(err.Error(), "distinct text") {
		t.Errorf("got %v, want too_large for the distinct text", err)
	}
}

func TestFitCell_CutTextIsNotImported(t *testing.T) {
	fits, cut := fitCell(strings.Repeat("é", 32_767)), fitCell(strings.Repeat("x", 32_768))
	if len(cut) != 32_767 {
		t.Errorf("got %d characters, want 32767", len(cut))
	}
	p := planOf(t, "name,unused\nAcme,"+cut+"\nBolt,"+fits+"\n", api.ImportSpec{Entity: "account", IgnoreUnmapped: true})
	wantValues(t, p, "name", "!cut the text in column 2 | Bolt")
}

func TestCSV_CellSize(t *testing.T) {
	cell := strings.Repeat("x", 256<<10)
	p := planOf(t, "name,unused\nAcme,"+cell+"x\nBolt,"+cell+"\n", api.ImportSpec{Entity: "account", IgnoreUnmapped: true})
	wantValues(t, p, "name", "!column 2 is larger than 256 KiB | Bolt")
	_, err := analyzeTable("a.csv", "", strings.NewReader("name,"+cell[:1025]+"\n"), fileOptions{})
	if crm.CodeOf(err) != crm.CodeInvalid || !strings.Contains(err.Error(), "column 2") {
		t.Errorf("long column name: got %v, want an error about column 2", err)
	}
}

// The size of an entry includes its parameters and the rules of a time zone, which also stay in memory.
func TestVObject_EntrySize(t *testing.T) {
	card := "BEGIN:VCARD\nFN:Ana Reis\n" + strings.Repeat("TEL"+strings.Repeat(";", 10_000)+":1\n", 10) + "END:VCARD\nBEGIN:VCARD\nFN:Rui Lopes\nEND:VCARD\n"
	wantValues(t, planOf(t, card, api.ImportSpec{Entity: "contact"}), "last_name", "!the entry is longer than | Lopes")

	rule := "BEGIN:STANDARD\nDTSTART:19700101T000000\nTZOFFSETTO:+0100\nRDATE:" + strings.Repeat("x", 200_000) + "\nEND:STANDARD\n"
	calendar := "BEGIN:VCALENDAR\nBEGIN:VTIMEZONE\nTZID:Large\n" + strings.Repeat(rule, 6) + "END:VTIMEZONE\nEND:VCALENDAR\n"
	result, err := analyzeTable("a.ics", "activity", strings.NewReader(calendar), fileOptions{})
	must(t, err)
	if len(result.vobjectStats.zones) > 0 {
		t.Error("an oversized time zone was kept")
	}
}

func TestWorkbook_RejectsEntities(t *testing.T) {
	for _, definition := range []string{`"text"`, `SYSTEM "file:///etc/passwd"`} {
		file := withParts(t, map[string]string{"xl/strings.xml": `<!DOCTYPE sst [<!ENTITY e ` + definition + `>]><sst><si><t>&e;</t></si></sst>`})
		_, err := analyzeTable("a.xlsx", "", strings.NewReader(file), fileOptions{})
		if crm.CodeOf(err) != crm.CodeInvalid || !strings.Contains(err.Error(), "&e;") {
			t.Errorf("%s: got %v, want an error about the entity", definition, err)
		}
	}
}

func TestWorkbook_IsNotHeldInMemory(t *testing.T) {
	sheet := "<worksheet>" + nameHeaderXML + nameHeaderXML + "</worksheet>"
	content := withParts(t, map[string]string{"padding/xl/a": strings.Repeat("x", 32<<20)})
	original, err := zip.NewReader(strings.NewReader(content), int64(len(content)))
	must(t, err)
	var b strings.Builder
	z := zip.NewWriter(&b)
	for _, part := range slices.Backward(original.File) { // the padding comes first
		if part.Name != "xl/sheet.xml" {
			must(t, z.Copy(part))
		}
	}
	w, err := z.Create("xl/sheet.xml")
	must(t, err)
	_, err = io.WriteString(w, sheet)
	must(t, errors.Join(err, z.Close()))

	opts := fileOptions{reopen: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(b.String())), nil }}
	var result analysis
	allocated := allocatedBy(func() { result, err = analyzeTable("a.xlsx", "", strings.NewReader(b.String()), opts) })
	if err != nil || result.rows != 1 || allocated > 24<<20 {
		t.Errorf("got %d rows and %v with %d MiB, want 1 row with at most 24 MiB", result.rows, err, allocated>>20)
	}
}

func TestTable_CancellationEndsTheSearchForARow(t *testing.T) {
	const n = 100_000
	for name, content := range map[string]string{
		"a.csv":  "name\n" + strings.Repeat("   \n", n),
		"a.vcf":  "BEGIN:VCARD\n" + strings.Repeat("X:1\n", n),
		"a.xlsx": workbookOf(t, "", "", "", nameHeaderXML+strings.Repeat("<row/>", n)),
	} {
		ctx, cancel := context.WithCancel(t.Context())
		table, err := openTable(ctx, name, "contact", strings.NewReader(content), fileOptions{}, nil)
		cancel()
		must(t, err)
		if _, err := table.next(); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want the context's error", name, err)
		}
	}
}

func TestWorkbook_ALargeOneDoesNotBlockAnotherOrganization(t *testing.T) {
	file := workbookOf(t, "", "", strings.Repeat("<si/>", largeSharedStrings/sharedStringOverhead+1), nameHeaderXML)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, limiter := range []Limiter{NewLimiter(), NewLimiter()} {
		table, err := openWorkbook(ctx, "a.xlsx", strings.NewReader(file), fileOptions{limiter: limiter})
		must(t, err)
		t.Cleanup(func() { must(t, table.release()) })
		if len(limiter) < cap(limiter) {
			t.Error("the organization can open a second large workbook")
		}
	}
}
