package pdf

import (
	"cmp"
	"io"
	"log"
	"log/slog"
	"math"
	"os"
	"slices"
	"sync"

	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/fontscan"
)

// SystemFonts returns the fonts that are installed on this machine, for characters that the built-in font lacks. It reads nothing
// until there is such a character. A font that cannot be read is logged and skipped.
func SystemFonts(logger *slog.Logger) Fonts {
	installed := sync.OnceValue(func() (fonts []installedFont) {
		found, err := scanFonts()
		if err != nil {
			logger.Warn("cannot list the system's fonts; set pdf_fonts", "error", err)
		}
		for _, f := range found {
			fonts = append(fonts, installedFont{f.Runes, sync.OnceValue(func() *font.Font {
				loaded, err := loadFont(f.Location.File)
				if err != nil {
					logger.Warn("cannot read a system font", "error", err)
				}
				return loaded
			})})
		}
		return fonts
	})
	return func(r rune, isBuiltIn bool) []*font.Font {
		if isBuiltIn {
			return nil
		}
		for _, f := range installed() {
			if f.runes.Contains(r) && f.load() != nil {
				return []*font.Font{f.load()}
			}
		}
		return nil
	}
}

type installedFont struct {
	runes fontscan.RuneSet
	load  func() *font.Font
}

// scanFonts lists the first font of each installed file, starting with upright fonts of normal weight.
func scanFonts() ([]fontscan.Footprint, error) {
	dir, err := os.MkdirTemp("", "tradepost-fonts") // the library always writes an index
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	found, err := fontscan.SystemFonts(log.New(io.Discard, "", 0), dir)
	found = slices.DeleteFunc(found, func(f fontscan.Footprint) bool { return f.Location.Index > 0 })
	weight := func(f fontscan.Footprint) float64 { return math.Abs(float64(f.Aspect.Weight - font.WeightNormal)) }
	slices.SortFunc(found, func(a, b fontscan.Footprint) int {
		return cmp.Or(cmp.Compare(a.Aspect.Style, b.Aspect.Style), cmp.Compare(weight(a), weight(b)), cmp.Compare(a.Location.File, b.Location.File))
	})
	return found, err
}
