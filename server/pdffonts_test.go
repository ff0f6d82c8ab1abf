package server_test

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
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A PDF lists the characters that no font has. The font in pdf_fonts has one of the two in the title.
func TestPDFFonts_AreUsedInReports(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		s := servertest.Settings(t)
		s.PDFFonts = []string{filepath.Join(t.TempDir(), "math.ttf")}
		must(t, os.WriteFile(s.PDFFonts[0], dejavumathtexgyre.TTF, 0o600))
		_, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, servertest.Env())
		must(t, err)
		master := servertest.Start(t, s)
		servertest.Eventually(t, func() error {
			_, err := master.Client.Records().Create(t.Context(), "account", api.Fields{"name": "Acme"}, 0)
			return err
		})
		var pdf, content bytes.Buffer
		must(t, master.Client.Reports().Download(t.Context(), api.SavedReport{Name: "\U0001D504 \u5317", Entity: "account"}, "pdf", "en", &pdf))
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
