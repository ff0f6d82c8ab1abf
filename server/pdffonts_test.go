package server

import (
	"bytes"
	"compress/zlib"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"codeberg.org/go-fonts/dejavu/dejavumathtexgyre"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A PDF lists the characters that no font has. The font in pdf_fonts has one of the two in the title.
func TestPDFFonts_AreUsedInReports(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newTestSettings(t, filepath.Join(t.TempDir(), "hq"))
		s.PDFFonts = []string{filepath.Join(t.TempDir(), "math.ttf")}
		must(t, os.WriteFile(s.PDFFonts[0], dejavumathtexgyre.TTF, 0o600))
		_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, testEnv)
		must(t, err)
		master := startNode(t, s)
		eventually(t, func() error {
			_, err := master.api.Records().Create(t.Context(), "account", api.Fields{"name": "Acme"}, 0)
			return err
		})
		var pdf, content bytes.Buffer
		must(t, master.api.Reports().Download(t.Context(), api.SavedReport{Name: "\U0001D504 \u5317", Entity: "account"}, "pdf", "en", &pdf))
		for _, stream := range bytes.Split(pdf.Bytes(), []byte("\nstream\n")) {
			if r, err := zlib.NewReader(bytes.NewReader(stream)); err == nil {
				_, err = io.Copy(&content, r)
				must(t, err)
			}
		}
		text := strings.ReplaceAll(content.String(), "\x00", "") // ASCII text in UTF-16
		if !strings.Contains(text, "U+5317") {
			t.Error("the PDF does not list U+5317, which no font has")
		}
		if strings.Contains(text, "U+1D504") {
			t.Error("the PDF lists U+1D504 as missing, but the font in pdf_fonts has it")
		}
	})
}
