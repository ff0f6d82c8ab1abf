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

// A File is an input file. The extension of Name is a hint for the format, Open reads the file from the
// start, and Dir is for temporary files.
type File struct {
	Name    string
	Dir     string
	Open    func() (io.ReadCloser, error)
	Fixes   Fixes
	MaxRows int // maximum number of rows to analyze; 0 analyzes all
}

// A Plan is an analyzed file with its column mapping.
type Plan struct {
	api.FileProfile
	file          File
	spec          api.ImportSpec
	site          string
	cellOpts      cellOptions
	vobjectStats  *vobjectStats
	mapping       *mapping
	mappedColumns []int // indexes of the mapped columns
}

// EncryptedField returns the path of an encrypted field that the import sets, or "" if there is none.
func (p *Plan) EncryptedField() string { return p.mapping.encryptedField() }

// Analyze reads a file once, detects the formats that the spec omits, and maps the columns to fields of
// the schema. If the file cannot be parsed or has an unmapped column, the error says what to do. site is
// the importing site.
func Analyze(ctx context.Context, f File, spec api.ImportSpec, schema *crm.Schema, site string) (*Plan, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	e := schema.Entity(spec.Entity)
	if e == nil {
		return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: spec.Entity, Message: "no such entity"}
	}
	p := &Plan{file: f, spec: spec, site: site}
	err := p.analyze(ctx, schema, e)
	if _, badEncoding := errors.AsType[*encodingError](err); badEncoding && spec.Encoding == "" {
		p = &Plan{file: f, spec: spec, site: site}
		p.spec.Encoding = fallbackEncoding
		p.Warnings = []string{"the file is not UTF-8, and is read as " + fallbackEncoding + "; pass --encoding to override"}
		err = p.analyze(ctx, schema, e)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// fallbackEncoding is the most common encoding of files that are not UTF-8.
const fallbackEncoding = "windows-1252"

func (p *Plan) analyze(ctx context.Context, schema *crm.Schema, e *crm.Entity) error {
	f, err := p.file.Open()
	if err != nil {
		return err
	}
	defer f.Close()
	var prof profiler
	result, err := analyzeFile(p.file.Name, e.Name, f, p.fileOptions(), func(t *fileTable) (err error) {
		if p.mapping, err = newMapping(schema, e, t, p.spec); err != nil {
			return err
		}
		prof, p.Delimiter = newProfiler(p.mapping), string(t.comma)
		next := t.next
		t.next = func() (fileRow, error) {
			if err := ctx.Err(); err != nil {
				return fileRow{}, err
			}
			return next()
		}
		return nil
	}, func(row fileRow) { prof.observeRow(row) })
	if err != nil {
		return err
	}
	p.vobjectStats = result.vobjectStats
	if result.vobjectStats != nil && result.rows == 0 {
		return &crm.Error{Code: crm.CodeInvalid, Op: "import", Item: p.file.Name, Message: result.vobjectStats.noRowsMessage(e.Name)}
	}
	p.fillProfile(result, prof)
	return nil
}

// fillProfile fills in the file profile and the cell options from the results of the analysis.
func (p *Plan) fillProfile(result analysis, prof profiler) {
	p.Warnings = append(p.Warnings, p.mapping.presetWarnings()...)
	formats, unambiguous := prof.infer(valueFormats{p.spec.Dates, p.spec.Decimals})
	if p.DatesAmbiguous = !unambiguous; !unambiguous {
		p.Warnings = append(p.Warnings, "dates such as 3/4/2026 are read with the day first; pass --dates mdy to read the month first")
	}
	p.cellOpts = cellOptions{currency: p.spec.Currency, fileHash: result.hash, valueFormats: formats}
	p.Rows, p.SHA256, p.Encoding, p.Dates, p.Decimals = result.rows, result.hash, p.spec.Encoding, formats.dates, formats.decimals
	if p.mapping.preset != nil {
		p.SourceSystem = p.mapping.preset.system
	}
	if p.mapping.key != nil {
		p.Key = p.mapping.key.Name
	}
	paths := make([][]string, len(p.mapping.header))
	p.mapping.eachColumn(func(i int, path string) { paths[i] = append(paths[i], path) })
	for i, h := range p.mapping.header {
		if paths[i] != nil {
			p.mappedColumns = append(p.mappedColumns, i)
		}
		p.Columns = append(p.Columns, api.ImportColumn{Header: h, Paths: paths[i], MatchedBy: p.mapping.matchedBy[i], Sample: prof.samples[i]})
	}
	if result.vobjectStats != nil {
		p.Delimiter, p.SkippedItems, p.UnmappedColumns = "", result.vobjectStats.skippedItems(), result.vobjectStats.unmappedColumns(p.mapping)
	}
}

// eachColumn yields each mapped column and its field path.
func (m *mapping) eachColumn(yield func(i int, path string)) {
	for _, t := range m.targets {
		switch {
		case t.link != nil:
			t.link.mapping.eachColumn(yield)
		case t.lastWordField != nil:
			yield(t.column, m.pathPrefix+t.field.Name+"+"+t.lastWordField.Name)
		case t.field.Kind == crm.Address:
			yield(t.column, m.pathPrefix+t.field.Name+"."+string(t.part))
		default:
			yield(t.column, m.pathPrefix+t.field.Name)
		}
	}
	for _, i := range m.keyFrom {
		yield(i, m.key.Name)
	}
}

// A profiler collects samples and format statistics from all rows.
type profiler struct {
	formatStats
	samples []string
	kinds   map[int]crm.Kind // field kind by column index, for date and number columns only
}

func newProfiler(m *mapping) profiler {
	p := profiler{samples: make([]string, len(m.header)), kinds: map[int]crm.Kind{}}
	p.addKinds(m)
	return p
}

func (p *profiler) addKinds(m *mapping) {
	for _, t := range m.targets {
		switch t.field.Kind {
		case crm.Date, crm.Instant, crm.Decimal, crm.Integer:
			p.kinds[t.column] = t.field.Kind
		}
	}
	for _, lm := range m.links {
		p.addKinds(lm.mapping)
	}
}

const sampleBytes = 60

func (p *profiler) observeRow(row fileRow) {
	for i, s := range p.samples {
		if s == "" && i < len(row.cells) {
			p.samples[i] = strings.ToValidUTF8(row.cells[i][:min(len(row.cells[i]), sampleBytes)], "")
		}
	}
	for i, k := range p.kinds {
		if i < len(row.cells) {
			p.formatStats.observe(k, row.cells[i])
		}
	}
}

// open opens the file at its first row. The returned function closes it.
func (p *Plan) open() (*fileTable, func() error, error) {
	f, err := p.file.Open()
	if err != nil {
		return nil, nil, err
	}
	t, err := openTable(p.file.Name, p.mapping.entity.Name, f, p.fileOptions(), p.vobjectStats)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	t.applyFixes(p.file.Fixes)
	return t, func() error { return errors.Join(t.release(), f.Close()) }, nil
}

func (p *Plan) fileOptions() fileOptions {
	return fileOptions{csvOptions: csvOptions{p.spec.Encoding, p.spec.Delimiter}, zone: zoneOf(p.spec), site: p.site, tempDir: p.file.Dir, fixes: p.file.Fixes, maxRows: p.file.MaxRows}
}

// FailedRowColumns returns the original columns to copy into a file of failed rows. It omits generated
// columns, such as an earlier import's errors, and the unmapped columns of a vCard or calendar file.
func (p *Plan) FailedRowColumns() (header []string, columns []int) {
	for i, h := range p.mapping.header {
		if !isGenerated(p.mapping.header, h) && !(p.mapping.isVObject && slices.Contains(p.mapping.unmapped, h)) {
			header, columns = append(header, h), append(columns, i)
		}
	}
	return header, columns
}
