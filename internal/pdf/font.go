package pdf

import (
	"bytes"
	"fmt"
	"os"
	"sync"

	"codeberg.org/go-fonts/dejavu/dejavusans"
	"codeberg.org/go-fonts/dejavu/dejavusansbold"
	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
)

// Fonts returns the fonts to try for a character before the built-in one, in order of preference. isBuiltIn reports whether the
// built-in font has the character. Fonts may be nil, and is safe for concurrent use.
type Fonts func(r rune, isBuiltIn bool) []*font.Font

// LoadFonts reads TrueType or OpenType files. If a file is a font collection, it uses the first font.
func LoadFonts(paths []string) (Fonts, error) {
	var fonts []*font.Font
	for _, path := range paths {
		f, err := loadFont(path)
		if err != nil {
			return nil, err
		}
		fonts = append(fonts, f)
	}
	return func(rune, bool) []*font.Font { return fonts }, nil
}

func loadFont(path string) (*font.Font, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if loaders, err := opentype.NewLoaders(bytes.NewReader(b)); err == nil && len(loaders) > 0 {
		if f, err := font.NewFont(loaders[0]); err == nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("%s is not a TrueType or OpenType font; use a .ttf, .otf or .ttc file", path)
}

// A Weight selects a variant of the built-in font, DejaVu Sans. Its values are fpdf's style names.
type Weight string

// The weights.
const (
	Regular Weight = ""
	Bold    Weight = "B"
)

var builtinFiles = map[Weight][]byte{Regular: dejavusans.TTF, Bold: dejavusansbold.TTF}

var builtinFonts = sync.OnceValues(func() (map[Weight]*font.Font, error) {
	fonts := map[Weight]*font.Font{}
	for w, file := range builtinFiles {
		face, err := font.ParseTTF(bytes.NewReader(file))
		if err != nil {
			return nil, fmt.Errorf("read the built-in font: %w", err)
		}
		fonts[w] = face.Font
	}
	return fonts, nil
})
