package report

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A having is a filter over the rows of a result. It is parsed as a filter over an entity that has one field for each
// column, so it has the same operators and literals.
type having struct{ filter *query.Expr }

// firstColumnID is the field ID of the first column. Lower IDs are reserved.
const firstColumnID = 100

func (h having) match(row []crm.Value) bool {
	return h.filter.Match(func(p *query.Path) crm.Value { return row[p.Field.ID-firstColumnID] })
}

func columnField(i int) string { return fmt.Sprintf("column_%02d", i) }

func (c *compiler) having(text string) (h having, err error) {
	if strings.TrimSpace(text) == "" {
		return h, nil
	}
	s, columns := &scanner{op: "parse having", src: text}, c.report.columns()
	if len(text) > maxLength {
		return h, s.errorf(0, "the text is %d bytes long; the limit is %d", len(text), maxLength)
	}
	e := &crm.Entity{ID: c.report.Entity.ID, Name: "result", Label: "Result", Home: crm.HomeShared, Title: []string{columnField(0)}}
	var names []string
	for i, col := range columns {
		e.Fields = append(e.Fields, &crm.Field{ID: crm.FieldID(firstColumnID + i), Name: columnField(i), Label: col.Name, Kind: col.Kind, Money: col.money})
		names = append(names, columnField(i), col.Name)
	}
	if err := e.Finish(); err != nil {
		return h, err
	}
	filter, offsets, err := s.replaceColumns(columns)
	if err != nil {
		return h, err
	}
	h.filter, err = query.ParseWith(c.schema, e, filter, query.Options{Zone: c.Calendar.Zone, Rates: c.Filter.Rates})
	if failure, ok := errors.AsType[*crm.Error](err); ok {
		column, _ := strconv.Atoi(strings.TrimPrefix(failure.Item, "1:"))
		return h, s.errorf(offsets[min(max(column, 1), len(offsets))-1], "%s", strings.NewReplacer(names...).Replace(failure.Message))
	}
	for _, p := range h.filter.Paths() {
		if p.Link != nil || p.Part != "" || p.Field.ID < firstColumnID {
			return h, s.unknownColumn(0, p.String(), columns)
		}
	}
	return h, err
}

// filterWord matches the words of the filter language that are not fields, and numbers.
var filterWord = regexp.MustCompile(`^((in|null|true|false)\b|(has|date|timestamp|\.\w+)\s*\(|[0-9][\w.]*)`)

// replaceColumns returns the text on one line, with each column replaced by its columnField. offsets has the position
// in the original text of each character of the result, and of its end.
func (s *scanner) replaceColumns(columns []Column) (text string, offsets []int, err error) {
	var out strings.Builder
	for at := 0; at < len(s.src); {
		rest := s.src[at:]
		column, n := matchColumn(columns, rest)
		word := filterWord.FindString(rest)
		switch {
		case isBlank(rest[0]):
			word, n = " ", 1
		case n > len(word):
			word = columnField(column)
		case word != "":
			n = len(word)
		case isNameByte(rest[0]):
			return "", nil, s.unknownColumn(at, strings.Fields(rest)[0], columns)
		default:
			n = tokenLength(rest)
			word = rest[:n]
		}
		out.WriteString(word)
		for range word {
			offsets = append(offsets, at)
		}
		at += n
	}
	return out.String(), append(offsets, len(s.src)), nil
}
