package importer

import (
	"encoding/xml"
	"fmt"
	"io"
)

// Limits on the XML in a workbook. They are far above what spreadsheet programs write.
const (
	maxTokenBytes = 1 << 20  // for one tag or text
	maxTagBytes   = 16 << 10 // for the name and namespaces of a tag, which are kept until it is closed
	maxXMLDepth   = 100
	maxAttributes = 200

	maxListElements = 5000    // sheets, relationships of a part, or number formats
	maxStyles       = 1 << 16 // cell formats
)

const errComplexXML limitError = "its XML has a tag or text that is too long, or is nested too deeply"

// A shortList is a list of XML elements that fails to decode beyond maxListElements, because an element
// takes far more memory than the few bytes of its tag.
type shortList[T any] []T

// UnmarshalXML implements [xml.Unmarshaler].
func (l *shortList[T]) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	return appendElement((*[]T)(l), maxListElements, d, start)
}

// A styleList is like a shortList, with the limit maxStyles.
type styleList[T any] []T

// UnmarshalXML implements [xml.Unmarshaler].
func (l *styleList[T]) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	return appendElement((*[]T)(l), maxStyles, d, start)
}

func appendElement[T any](list *[]T, limit int, d *xml.Decoder, start xml.StartElement) error {
	if len(*list) == limit {
		return limitError(fmt.Sprintf("it has more than %d %s elements", limit, start.Name.Local))
	}
	*list = append(*list, *new(T))
	return d.DecodeElement(&(*list)[len(*list)-1], &start)
}

// newXMLDecoder returns a decoder that fails with a limitError if the XML exceeds a limit. Package xml has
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
	attributes, tagBytes := 0, 0
	switch e := token.(type) {
	case xml.StartElement:
		t.depth, attributes = t.depth+1, len(e.Attr)
		tagBytes = len(e.Name.Space) + len(e.Name.Local)
		for _, a := range e.Attr {
			if a.Name.Space == "xmlns" || a.Name.Local == "xmlns" {
				tagBytes += len(a.Name.Local) + len(a.Value)
			}
		}
	case xml.EndElement:
		t.depth--
	}
	if t.input.N == 0 || t.depth > maxXMLDepth || attributes > maxAttributes || tagBytes > maxTagBytes {
		return nil, errComplexXML
	}
	return token, err
}
