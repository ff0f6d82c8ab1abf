package importer

import (
	"encoding/xml"
	"io"
)

// Limits on the XML in a workbook. They are far above what spreadsheet programs write.
const (
	maxTokenBytes = 2 << 20 // for one tag or text
	maxXMLDepth   = 100
	maxAttributes = 200
)

// newXMLDecoder returns a decoder that fails with errLargeWorkbook if the XML exceeds a limit. Package xml has
// no such limits, and needs gigabytes for nested tags that compress to a few hundred kilobytes.
func newXMLDecoder(r io.Reader) *xml.Decoder {
	t := &limitedTokens{input: io.LimitedReader{R: r}}
	t.raw = xml.NewDecoder(&t.input)
	return xml.NewTokenDecoder(t)
}

type limitedTokens struct {
	input io.LimitedReader
	raw   *xml.Decoder // reads input
	depth int
}

// Token implements [xml.TokenReader].
func (t *limitedTokens) Token() (xml.Token, error) {
	t.input.N = maxTokenBytes
	token, err := t.raw.RawToken()
	attributes := 0
	switch e := token.(type) {
	case xml.StartElement:
		t.depth, attributes = t.depth+1, len(e.Attr)
	case xml.EndElement:
		t.depth--
	}
	if t.input.N == 0 || t.depth > maxXMLDepth || attributes > maxAttributes {
		return nil, errLargeWorkbook
	}
	return token, err
}
