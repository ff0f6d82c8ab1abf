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

// A file is what it holds, not what it is called.
func TestKindOf(t *testing.T) {
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	for _, c := range []struct {
		name, head string
		want       kind
	}{
		{"a.csv", "name,city\nAcme,Oslo\n", kindRows},
		{"a.xlsx", "name,city\nAcme,Oslo\n", kindRows},
		{"a.png", "MZ,BMW,GIF\n1,2,3\n", kindRows}, // as programs and pictures begin
		{"a", utf16("name,city\n"), kindRows},
		{"a.csv", archive(t, "xl/workbook.xml"), kindWorkbook},
		{"a.csv", "\xef\xbb\xbfBEGIN:VCARD\r\n", kindCards},
		{"a.txt", utf16("\r\nbegin:vcalendar\r\n"), kindCards},
		{"a.ics", "X-WR-CALNAME:work\r\nBEGIN:VCALENDAR\r\n", kindCards},
	} {
		if got, err := kindOf(c.name, []byte(c.head)); got != c.want || err != nil {
			t.Errorf("%s %.20q: %d, %v, want %d", c.name, c.head, got, err, c.want)
		}
	}
	for head, want := range map[string]string{
		"%PDF-1.7\n": "a PDF", "\x89PNG\r\n": "a picture", "\xd0\xcf\x11\xe0\xa1\xb1": "an old Excel workbook", "MZ\x90\x00\x03": "a program", "\x1f\x8b\x08": "a packed file",
		"\n<!DOCTYPE html><table>": "a web page", utf16("<html>"): "a web page", `{"name": "Acme"}`: "JSON", "\x01\x00\x00\x00\x02": "no text",
		archive(t, "word/document.xml"): "a Word document", archive(t, "customers.csv"): "a ZIP archive",
	} {
		for _, name := range []string{"a.csv", "a.xlsx", "a.vcf"} {
			if err := Judge(name, []byte(head)); crm.CodeOf(err) != CodeFileType || !strings.Contains(err.Error(), "this is "+want) {
				t.Errorf("%.20q as %s: %v", head, name, err)
			}
		}
	}
}
