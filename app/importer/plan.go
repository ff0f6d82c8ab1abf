package importer

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A File is an input file. The extension of Name is a hint for the format, and Open reads the file from
// the start.
type File struct {
	Name       string
	Open       func() (io.ReadCloser, error)
	Limiter    Limiter // of the organization; files without one share a default
	Fixes      Fixes
	UploadedAt time.Time // the present, for two-digit years and dates that must not be in the future
	MaxRows    int       // maximum number of rows to analyze; 0 analyzes all
}

// A Plan is an analyzed file with its column mapping.
type Plan struct {
	api.FileProfile
	file          File
	spec          api.ImportSpec
	site          string
	cellOpts      cellOptions
	vobjectStats  *vobjectStats
	planned       *translator // nil unless the file is part of an archive
	mapping       *mapping
	mappedColumns []int // indexes of the mapped columns

	stats           *rowStats
	usedHeaders     []string // see markUsed
	hierarchy       *hierarchy
	evidence        []*columnEvidence
	fromSpreadsheet bool // the file is a workbook or has a byte order mark
}

// EncryptedField returns the path of an encrypted field that the import sets, or "" if there is none.
func (p *Plan) EncryptedField() string { return p.mapping.encryptedField() }

// Analyze reads a file once, detects the formats that the spec omits, and maps the columns to fields of
// the schema. If the file cannot be parsed or has an unmapped column, the error says what to do. site is
// the importing site.
func Analyze(ctx context.Context, f File, spec api.ImportSpec, schema *crm.Schema, site string) (*Plan, error) {
	return analyzePlanned(ctx, f, spec, schema, site, nil)
}

func analyzePlanned(ctx context.Context, f File, spec api.ImportSpec, schema *crm.Schema, site string, tr *translator) (*Plan, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	e := schema.Entity(spec.Entity)
	if e == nil {
		return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: spec.Entity, Message: "no such entity"}
	}
	p := &Plan{file: f, spec: spec, site: site, planned: tr}
	err := p.analyze(ctx, schema, e)
	if _, badEncoding := errors.AsType[*encodingError](err); badEncoding && spec.Encoding == "" {
		p = &Plan{file: f, spec: spec, site: site, planned: tr}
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
	var prof *profiler
	var table *fileTable
	result, err := analyzeFile(ctx, p.file.Name, e.Name, f, p.fileOptions(), func(t *fileTable) (err error) {
		if p.mapping, err = newMapping(schema, e, t, p.spec, p.planned); err != nil {
			return err
		}
		p.mapping.translate(t)
		table, prof, p.Delimiter = t, newProfiler(p.mapping, p.file.UploadedAt), string(t.comma)
		p.hierarchy, p.stats = newHierarchy(p.mapping), newRowStats(p.mapping)
		return nil
	}, func(row fileRow) {
		prof.observeRow(row)
		p.hierarchy.add(row)
		p.stats.add(row)
	})
	if err != nil {
		return err
	}
	if table.csv != nil && table.csv.hasOtherEncoding() && p.spec.Encoding == "" {
		return &encodingError{errors.New("the file is not UTF-8")}
	}
	p.fromSpreadsheet = table.workbook != nil || table.csv != nil && table.csv.hasBOM
	p.Warnings = append(p.Warnings, table.warnings()...)
	p.vobjectStats = result.vobjectStats
	if result.vobjectStats != nil && result.rows == 0 {
		return &crm.Error{Code: crm.CodeInvalid, Op: "import", Item: p.file.Name, Message: result.vobjectStats.noRowsMessage(e.Name)}
	}
	p.stats.finish()
	p.fillProfile(result, prof)
	p.cellOpts, err = prof.settle(p.mapping.withPresetFormats(p.spec), &p.FileProfile)
	return err
}

// fillProfile fills in the file profile from the results of the analysis.
func (p *Plan) fillProfile(result analysis, prof *profiler) {
	p.Warnings = append(p.Warnings, p.mapping.presetWarnings()...)
	p.Warnings = append(p.Warnings, p.mapping.paymentWarnings()...)
	p.Rows, p.SHA256, p.Encoding, p.evidence = result.rows, result.hash, p.spec.Encoding, prof.evidence
	if p.mapping.preset != nil {
		p.SourceSystem = p.mapping.preset.Preset.Name
		for _, i := range p.mapping.preset.SkipColumns() {
			p.markUsed(p.mapping.header[i])
		}
	}
	if p.mapping.key != nil {
		p.Key = p.mapping.key.Name
	}
	p.CreatesLinks = slices.ContainsFunc(p.mapping.links, (*linkMapping).createsTargets)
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
		if t.link != nil && t.link.fallback == nil {
			t.link.mapping.eachColumn(yield)
			continue
		}
		for _, i := range t.columns() {
			yield(i, m.pathPrefix+t.path())
		}
	}
	for _, link := range m.links {
		for lm := range link.fallback.lookups() {
			(&mapping{pathPrefix: lm.mapping.pathPrefix, targets: lm.details()}).eachColumn(yield)
		}
	}
	for _, i := range m.keyFrom {
		yield(i, m.key.Name)
	}
}

// open opens the file at its first row. The returned function closes it.
func (p *Plan) open(ctx context.Context) (*fileTable, func() error, error) {
	f, err := p.file.Open()
	if err != nil {
		return nil, nil, err
	}
	t, err := openTable(ctx, p.file.Name, p.mapping.entity.Name, f, p.fileOptions(), p.vobjectStats)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	t.restoreFormats()
	t.applyFixes(p.file.Fixes)
	p.mapping.translate(t)
	return t, func() error { return errors.Join(t.release(), f.Close()) }, nil
}

func (p *Plan) fileOptions() fileOptions {
	return fileOptions{csvOptions: csvOptions{p.spec.Encoding, p.spec.Delimiter}, zone: zoneOf(p.spec), site: p.site,
		reopen: p.file.Open, limiter: p.file.Limiter, fixes: p.file.Fixes, maxRows: p.file.MaxRows}
}

// FailedRowFormat implements [Step]. It omits generated columns, such as an earlier import's errors, and the unmapped
// columns of a vCard or calendar file.
func (p *Plan) FailedRowFormat() FailedRowFormat {
	format := FailedRowFormat{Prefix: p.failedRowsPrefix(), Delimiter: p.Delimiter}
	for i, h := range p.mapping.header {
		if !isGenerated(p.mapping.header, h) && !(p.mapping.isVObject && slices.Contains(p.mapping.unmapped, h)) {
			format.Header, format.Columns = append(format.Header, h), append(format.Columns, i)
		}
	}
	return format
}
