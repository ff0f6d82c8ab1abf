package pdf

import (
	"bytes"
	"fmt"
	"os"
	"sync"

	"codeberg.org/go-fonts/dejavu/dejavusans"
	"codeberg.org/go-fonts/dejavu/dejavusansbold"
	"github.com/go-text/typesetting/font"
)

// Fonts holds the fonts for characters that the built-in font lacks, in order of preference. It is safe for
// concurrent use.
type Fonts []*font.Font

// LoadFonts reads TrueType or OpenType files. If a file is a font collection, it uses the first font.
func LoadFonts(paths []string) (Fonts, error) {
	var fonts Fonts
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		faces, err := font.ParseTTC(bytes.NewReader(b))
		if err != nil || len(faces) == 0 {
			return nil, fmt.Errorf("%s is not a TrueType or OpenType font; use a .ttf, .otf or .ttc file", path)
		}
		fonts = append(fonts, faces[0].Font)
	}
	return fonts, nil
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
