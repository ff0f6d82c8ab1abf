package importer

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A File is the name by whose ending a file's format is known, how it is read from its start, and a
// directory for what does not fit into memory.
type File struct {
	Name  string
	Dir   string
	Open  func() (io.ReadCloser, error)
	Fixes Fixes
	Most  int // rows by which a survey judges the file; 0: all
}

// A Plan is what a file was found to hold, and what becomes of its rows.
type Plan struct {
	api.FileProfile
	file    File
	spec    api.ImportSpec
	site    string
	form    importForm
	seen    *cardsSeen
	m       *mapping
	columns []int // that go anywhere
}

// Sealed returns the path of a sealed field that the import fills, "" if it fills none.
func (p *Plan) Sealed() string { return p.m.sealed() }

// Survey reads a file once. It finds out how the file is written where the Spec does not
// say, and matches its columns with the fields of the schema. A file that cannot be cut
// into rows, or of which a column has nowhere to go, is refused with an error that says
// what to do. The site is that which imports.
func Survey(ctx context.Context, f File, spec api.ImportSpec, schema *crm.Schema, site string) (*Plan, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	e := schema.Entity(spec.Entity)
	if e == nil {
		return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: spec.Entity, Message: "no such entity"}
	}
	p := &Plan{file: f, spec: spec, site: site}
	err := p.survey(ctx, schema, e)
	if _, foreign := errors.AsType[*notUTF8](err); foreign && spec.Encoding == "" {
		p = &Plan{file: f, spec: spec, site: site}
		p.spec.Encoding = westernEurope
		p.Guesses = []string{"the file is not UTF-8, and is read as " + westernEurope + "; --encoding reads it otherwise"}
		err = p.survey(ctx, schema, e)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// westernEurope is the encoding of most files that are not UTF-8.
const westernEurope = "windows-1252"

func (p *Plan) survey(ctx context.Context, schema *crm.Schema, e *crm.Entity) error {
	f, err := p.file.Open()
	if err != nil {
		return err
	}
	defer f.Close()
	var look looker
	v, err := surveyFile(p.file.Name, e.Name, f, p.fileForm(), func(t *fileTable) (err error) {
		if p.m, err = newMapping(schema, e, t, p.spec); err != nil {
			return err
		}
		look, p.Delimiter = newLooker(p.m), string(t.comma)
		next := t.next
		t.next = func() (fileRow, error) {
			if err := ctx.Err(); err != nil {
				return fileRow{}, err
			}
			return next()
		}
		return nil
	}, func(row fileRow) { look.see(row) })
	if err != nil {
		return err
	}
	p.seen = v.cards
	if v.cards != nil && v.rows == 0 {
		return &crm.Error{Code: crm.CodeInvalid, Op: "import", Item: p.file.Name, Message: v.cards.instead(e.Name)}
	}
	p.describe(v, look)
	return nil
}

// describe says what was found.
func (p *Plan) describe(v survey, look looker) {
	p.Guesses = append(p.Guesses, p.m.guesses()...)
	n, sure := look.settle(numerals{p.spec.Dates, p.spec.Decimals})
	if p.Doubtful = !sure; !sure {
		p.Guesses = append(p.Guesses, "dates such as 3/4/2026 are read with the day first; --dates mdy reads them otherwise")
	}
	p.form = importForm{currency: p.spec.Currency, fileHash: v.hash, numerals: n}
	p.Rows, p.SHA256, p.Encoding, p.Dates, p.Decimals = v.rows, v.hash, p.spec.Encoding, n.dates, n.decimals
	if p.m.preset != nil {
		p.Program = p.m.preset.program
	}
	if p.m.key != nil {
		p.Key = p.m.key.Name
	}
	paths := make([][]string, len(p.m.header))
	p.m.eachColumn(func(i int, path string) { paths[i] = append(paths[i], path) })
	for i, h := range p.m.header {
		if paths[i] != nil {
			p.columns = append(p.columns, i)
		}
		p.Columns = append(p.Columns, api.ImportColumn{Header: h, Paths: paths[i], By: p.m.known[i], Sample: look.samples[i]})
	}
	if v.cards != nil {
		p.Delimiter, p.LeftOut, p.Homeless = "", v.cards.leftOut(), v.cards.homeless(p.m)
	}
}

// eachColumn yields the columns that go somewhere, and where.
func (m *mapping) eachColumn(yield func(i int, path string)) {
	for _, t := range m.targets {
		switch {
		case t.branch != nil:
			t.branch.m.eachColumn(yield)
		case t.last != nil:
			yield(t.column, m.path+t.field.Name+"+"+t.last.Name)
		case t.field.Kind == crm.Address:
			yield(t.column, m.path+t.field.Name+"."+string(t.part))
		default:
			yield(t.column, m.path+t.field.Name)
		}
	}
	for _, i := range m.keyFrom {
		yield(i, m.key.Name)
	}
}

// A looker looks at the cells of all rows.
type looker struct {
	habit
	samples []string
	kinds   map[int]crm.Kind // of the columns that hold dates and numbers
}

func newLooker(m *mapping) looker {
	l := looker{samples: make([]string, len(m.header)), kinds: map[int]crm.Kind{}}
	l.addKinds(m)
	return l
}

func (l *looker) addKinds(m *mapping) {
	for _, t := range m.targets {
		switch t.field.Kind {
		case crm.Date, crm.Instant, crm.Decimal, crm.Integer:
			l.kinds[t.column] = t.field.Kind
		}
	}
	for _, b := range m.branches {
		l.addKinds(b.m)
	}
}

const sampleBytes = 60

func (l *looker) see(row fileRow) {
	for i, s := range l.samples {
		if s == "" && i < len(row.cells) {
			l.samples[i] = strings.ToValidUTF8(row.cells[i][:min(len(row.cells[i]), sampleBytes)], "")
		}
	}
	for i, k := range l.kinds {
		if i < len(row.cells) {
			l.habit.see(k, row.cells[i])
		}
	}
}

// open opens the file at its first row.
func (p *Plan) open() (*fileTable, func() error, error) {
	f, err := p.file.Open()
	if err != nil {
		return nil, nil, err
	}
	t, err := openTable(p.file.Name, p.m.entity.Name, f, p.fileForm(), p.seen)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	t.fix(p.file.Fixes)
	return t, func() error { return errors.Join(t.done(), f.Close()) }, nil
}

func (p *Plan) fileForm() fileForm {
	return fileForm{csvForm: csvForm{p.spec.Encoding, p.spec.Delimiter}, zone: zoneOf(p.spec), site: p.site, room: p.file.Dir, fixes: p.file.Fixes, most: p.file.Most}
}

// Repeated returns the columns that a file of failed rows has of the original: all but
// the reasons of an earlier import, and of cards only those that are imported.
func (p *Plan) Repeated() (header []string, columns []int) {
	for i, h := range p.m.header {
		if !own(p.m.header, h) && !(p.m.cards && slices.Contains(p.m.unmapped, h)) {
			header, columns = append(header, h), append(columns, i)
		}
	}
	return header, columns
}
