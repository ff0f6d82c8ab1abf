package filesearch

import (
	"archive/zip"
	"bytes"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

func zipped(t *testing.T, content string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.Create("word/document.xml")
	if err == nil {
		_, err = w.Write([]byte(content))
	}
	if err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestFileSearch(t *testing.T) {
	m := mention.NewMatcher(mention.OfName("Zoë", "", "Li"))
	for name, c := range map[string]struct{ content, want string }{
		"plain":            {"Ask Zoë Li", "found"},
		"other name":       {"Ask Zoë Lim", "clean"},
		"Windows-1252":     {"Zo\xeb Li", "found"},
		"UTF-16":           {"\xff\xfeZ\x00o\x00\xeb\x00 \x00L\x00i\x00", "found"},
		"across windows":   {strings.Repeat(" ", searchWindow-3) + "Zoë Li", "found"},
		"office document":  {zipped(t, "<w:p><w:r><w:t>Zo</w:t></w:r><w:r><w:t>ë Li</w:t></w:r></w:p>"), "found"},
		"RTF":              {`{\rtf1 Zo\'eb Li}`, "unsearched"},
		"binary":           {"\x00\x01\x02", "unsearched"},
		"beyond the limit": {zipped(t, strings.Repeat(" ", 4*searchWindow)+"Zoë Li"), "unsearched"},
	} {
		got := "clean"
		if best, err := Find(m, strings.NewReader(c.content), int64(len(c.content)), 3*searchWindow); best != nil {
			got = "found"
		} else if err != nil {
			got = "unsearched"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
