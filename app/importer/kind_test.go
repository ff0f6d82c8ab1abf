package importer

import (
	"archive/zip"
	"bytes"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// archive returns a ZIP archive with a file of that name.
func archive(t *testing.T, name string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.Create(name)
	must(t, err)
	_, err = w.Write([]byte("text"))
	must(t, err)
	must(t, z.Close())
	return b.String()
}

// A file's type is detected from its content, not its name.
func TestKindOf(t *testing.T) {
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	for _, c := range []struct {
		name, head string
		want       kind
	}{
		{"a.csv", "name,city\nAcme,Oslo\n", kindCSV},
		{"a.xlsx", "name,city\nAcme,Oslo\n", kindCSV},
		{"a.png", "MZ,BMW,GIF\n1,2,3\n", kindCSV}, // starts like the magic numbers of executables and images
		{"a", utf16("name,city\n"), kindCSV},
		{"a.csv", archive(t, "xl/workbook.xml"), kindWorkbook},
		{"a.csv", "\xef\xbb\xbfBEGIN:VCARD\r\n", kindVObject},
		{"a.txt", utf16("\r\nbegin:vcalendar\r\n"), kindVObject},
		{"a.ics", "X-WR-CALNAME:work\r\nBEGIN:VCALENDAR\r\n", kindVObject},
	} {
		if got, err := kindOf(c.name, []byte(c.head)); got != c.want || err != nil {
			t.Errorf("kindOf(%q, %.20q) = %d, %v; want %d", c.name, c.head, got, err, c.want)
		}
	}
	for head, want := range map[string]string{
		"%PDF-1.7\n": "a PDF", "\x89PNG\r\n": "an image", "\xd0\xcf\x11\xe0\xa1\xb1": "an old Excel workbook",
		"MZ\x90\x00\x03": "an executable", "\x1f\x8b\x08": "a compressed file",
		"\n<!DOCTYPE html><table>": "a web page", utf16("<html>"): "a web page", `{"name": "Acme"}`: "JSON", "\x01\x00\x00\x00\x02": "a binary file",
		archive(t, "word/document.xml"): "a Word document", archive(t, "customers.csv"): "a ZIP archive",
	} {
		for _, name := range []string{"a.csv", "a.xlsx", "a.vcf"} {
			if err := CheckFileType(name, []byte(head)); crm.CodeOf(err) != CodeFileType || !strings.Contains(err.Error(), "this is "+want) {
				t.Errorf("content %.20q named %s: got %v, want it rejected as %s", head, name, err, want)
			}
		}
	}
}
