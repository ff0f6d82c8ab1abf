package importer

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A fileTable is a file as an import sees it: rows below a header.
type fileTable struct {
	header []string
	comma  rune                    // between the cells of the file of failed rows
	next   func() (fileRow, error) // io.EOF after the last
	cards  *cardsSeen              // of a file of cards or calendar entries, else nil
	close  func() error            // nil: nothing is to be closed
}

func (t *fileTable) done() error {
	if t.close == nil {
		return nil
	}
	return t.close()
}

// A fileRow is one row of a fileTable.
type fileRow struct {
	line  int   // at which it starts; the first is 1
	end   int64 // offset in the decoded text of what follows it
	cells []string
	bad   *rowError // why the row cannot be imported
	left  *rowError // what of it cannot be used, and is left out
}

// filled returns the next row that is not empty: spreadsheets have them at their end.
func filled(next func() (fileRow, error)) (fileRow, error) {
	for {
		if row, err := next(); err != nil || strings.TrimSpace(strings.Join(row.cells, "")) != "" {
			return row, err
		}
	}
}

// bytes is about how much memory the cells take.
func (r fileRow) bytes() (n int) {
	for _, c := range r.cells {
		n += len(c) + 16
	}
	return n
}

// A fileForm says what a file leaves open about itself.
type fileForm struct {
	csvForm
	zone *time.Location // of calendar times that name none
	site string         // that imports it
	room string         // directory for what does not fit into memory; "": that of the system

	fixes Fixes
	most  int // rows that a survey looks at; 0: all
}

// cardsSeen is what the rows read so far do not tell of a file of cards.
type cardsSeen struct {
	others map[string]int // items that are no rows of this table, by what they are
	filled []int          // rows by column that have something in it
	zones  vobject.Zones
}

// openTable reads a file as rows of an entity. Of a file of cards that was read
// before, seen says what it was found to hold.
func openTable(name, entity string, r io.Reader, form fileForm, seen *cardsSeen) (*fileTable, error) {
	begun := bufio.NewReaderSize(r, HeadBytes)
	head, err := begun.Peek(HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, unreadable("read", name, err)
	}
	is, err := kindOf(name, head)
	if err != nil {
		return nil, err
	}
	r = begun
	switch is {
	case kindWorkbook:
		return openWorkbook(name, r, form.room)
	case kindRows:
		s, err := openSheet(name, r, form.csvForm)
		if err != nil {
			return nil, err
		}
		return &fileTable{header: s.header, comma: s.rows.Comma, next: func() (fileRow, error) { return filled(s.next) }}, nil
	}
	columns := vobject.Table(entity).Columns()
	if columns == nil {
		return nil, misuse(name, "a vCard file holds contacts and accounts, a calendar holds activities; neither holds records of %s", entity)
	}
	decoded, err := decode(name, r, form.encoding)
	if err == nil && !strings.HasPrefix(strings.ToLower(form.encoding), "utf-16") { // then it is that of the texts that name none
		decoded, err = decode(name, r, "")
	}
	if err != nil {
		return nil, err
	}
	opt := vobject.Options{Charset: form.encoding, Zone: form.zone, Site: form.site}
	if seen != nil {
		opt.Zones = seen.zones
	}
	cards := vobject.NewReader(decoded, vobject.Table(entity), opt)
	t := &fileTable{header: columns, comma: ',', cards: &cardsSeen{others: map[string]int{}, filled: make([]int, len(columns)), zones: cards.Zones()}}
	t.next = func() (fileRow, error) { return t.cards.next(name, cards) }
	return t, nil
}

// next returns the next item that is a row. Its cells are as a CSV file has them,
// so that what fails can be corrected in one.
func (s *cardsSeen) next(name string, cards *vobject.Reader) (fileRow, error) {
	for {
		it, err := cards.Next()
		if err != nil && !errors.Is(err, io.EOF) {
			err = unreadable("read", name, err)
		}
		if err != nil {
			return fileRow{}, err
		}
		row := fileRow{line: it.Line, end: it.End, cells: slices.Clone(it.Cells)}
		switch {
		case it.Other != "":
			s.others[it.Other]++
			continue
		case it.Err != nil:
			row.bad = &rowError{it.Err.Line, crm.CodeInvalid, "", it.Err.Text, nil}
		}
		for _, e := range it.Left {
			row.left = row.left.and(&rowError{e.Line, crm.CodeInvalid, "", e.Text, nil})
		}
		for i, c := range row.cells {
			if row.cells[i] = Guard(c, crm.Phone); c != "" {
				s.filled[i]++
			}
		}
		return row, nil
	}
}

// leftOut says how many items of the file are no rows, and what takes them.
func (s *cardsSeen) leftOut() []api.ImportOther {
	var out []api.ImportOther
	for _, what := range slices.SortedFunc(maps.Keys(s.others), func(a, b string) int { return cmp.Or(s.others[b]-s.others[a], strings.Compare(a, b)) }) {
		out = append(out, api.ImportOther{What: what, Count: s.others[what], Taker: takers[what]})
	}
	return out
}

// instead says what a file without a row of the entity holds.
func (s *cardsSeen) instead(entity string) string {
	if len(s.others) == 0 {
		return "the file holds no card and no calendar entry"
	}
	var out []string
	for _, o := range s.leftOut() {
		out = append(out, o.Text("FILE"))
	}
	return "the file holds nothing to import as " + entity + ", but " + strings.Join(out, "; ")
}

// homeless returns the columns that have something in them and no field to go to.
func (s *cardsSeen) homeless(m *mapping) []api.ImportOther {
	var out []api.ImportOther
	for i, n := range s.filled {
		if n > 0 && slices.Contains(m.unmapped, m.header[i]) {
			out = append(out, api.ImportOther{What: strings.TrimSuffix(m.header[i], "?"), Count: n})
		}
	}
	return out
}

// takers are the entities that take what others leave out.
var takers = map[string]string{
	"cards": "contact", "cards of people": "contact", "cards of companies": "account",
	"events": "activity", "tasks": "activity", "journal entries": "activity",
}

// A survey is what one reading of a whole file tells before anything is done
// with it.
type survey struct {
	hash  string // hex SHA-256 of the file's bytes
	rows  int
	cards *cardsSeen
}

// surveyFile reads the file once: it calls begin below the header, and see with each
// row. A file that cannot be cut into rows is refused here, before any of it is imported.
func surveyFile(name, entity string, r io.Reader, form fileForm, begin func(*fileTable) error, see func(fileRow)) (survey, error) {
	h := sha256.New()
	all := io.TeeReader(r, h)
	t, err := openTable(name, entity, all, form, nil)
	if err != nil {
		return survey{}, err
	}
	defer t.done()
	t.fix(form.fixes)
	v := survey{cards: t.cards}
	if err := begin(t); err != nil {
		return v, err
	}
	for {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return v, err
		}
		if v.rows == form.most && form.most > 0 {
			return v, nil
		}
		v.rows++
		see(row)
	}
	if _, err := io.Copy(io.Discard, all); err != nil {
		return v, unreadable("read", name, err)
	}
	v.hash = hex.EncodeToString(h.Sum(nil))
	return v, nil
}
