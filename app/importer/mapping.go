package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A target is the destination of one column's cells.
type target struct {
	column        int   // index into the header
	joined        []int // further columns whose cells are appended; see textFor
	field         *crm.Field
	part          catalog.AddressPart // for an address
	link          *linkMapping        // for a link that is not given by record id
	lastWordField *crm.Field          // for a full name that is split: the field that gets the last word
	optional      bool                // an empty or invalid cell leaves the field unchanged

	// For another system's export:
	rule        int  // 1 + the index of its value in fileRow.values; 0 if the value is the cell
	lenient     bool // an invalid value leaves the field unchanged, but an empty one clears it
	foreignKey  bool // the value is never the ID of a record here, even if it is a UUID
	polymorphic bool // a link whose column also feeds links to other entities
}

// path returns the field path of a target that is not a link.
func (t target) path() string {
	switch {
	case t.lastWordField != nil:
		return t.field.Name + "+" + t.lastWordField.Name
	case t.field.Kind == crm.Address:
		return t.field.Name + "." + string(t.part)
	}
	return t.field.Name
}

// A mapping maps the columns of a file to fields.
//
// Its methods are spread over one file for each way to match or read a column. They cannot be separate types,
// because each rule must see which columns and fields the earlier rules have taken.
type mapping struct {
	schema           *crm.Schema
	entity           *crm.Entity
	header           []string
	isVObject        bool // a vCard or calendar file, whose columns the user never sees
	targets          []target
	unmapped         []string // columns without a field
	ignored          map[int]bool
	cellReplacements map[int]map[string]string // column → replacementKey of a cell → replacement
	identifiers      map[int]*crm.Field        // column → the identifier field that it maps to
	constants        []constant
	key              *crm.Field // nil: rows have no key
	keyIsOptional    bool       // the key is the id column of an export, which a row that the user added leaves empty
	keyFrom          []int      // columns whose cells, joined by a hyphen, are the key
	skips            []skipRule // rules for skipping rows
	createLinks      []string   // paths of links whose missing targets are created
	links            []*linkMapping
	pathPrefix       string         // in a link's nested mapping, the path of that link with a trailing dot; otherwise ""
	matchedBy        map[int]string // column → how it was matched; see api.ImportColumn
	preset           *translator    // for the system that exported the file; nil if unknown
}

// A constant is a value that every row gets.
type constant struct {
	target
	text string
}

// ErrorColumns are the columns that a file of failed rows adds to the original ones.
var ErrorColumns = []string{"error_line", "error_code", "error", "error_columns", formatsColumn}

// isGenerated reports whether a column is informational and was added by an export or a file of failed
// rows.
func isGenerated(header []string, h string) bool {
	for _, suffix := range []string{titleSuffix, numberSuffix, currencySuffix} {
		if source, ok := strings.CutSuffix(h, suffix); ok && slices.Contains(header, source) {
			return true
		}
	}
	return slices.Contains(ErrorColumns, h)
}

// newMapping maps the header to the entity's fields. The spec takes precedence over the names, labels and
// aliases in the schema. planned is nil unless the file is part of an archive.
func newMapping(schema *crm.Schema, e *crm.Entity, t *fileTable, spec api.ImportSpec, planned *translator) (*mapping, error) {
	m := &mapping{
		schema:           schema,
		entity:           e,
		header:           t.header,
		isVObject:        t.vobjectStats != nil,
		ignored:          map[int]bool{},
		cellReplacements: map[int]map[string]string{},
		identifiers:      map[int]*crm.Field{},
		matchedBy:        map[int]string{},
		createLinks:      spec.CreateLinks,
	}
	for _, step := range []func(api.ImportSpec) error{m.checkCreateLinks, m.addExplicitMappings, m.addConstants, m.addKeyColumns, m.addSkips} {
		if err := step(spec); err != nil {
			return nil, err
		}
	}
	if m.preset = planned; planned == nil {
		m.preset = m.detectPreset(t.name)
	}
	if m.preset != nil {
		spec.IgnoreUnmapped = true
		if err := m.addPreset(); err != nil {
			return nil, err
		}
	}
	spec.Key = m.keyOfExport(spec)
	m.addMatches(spec)
	for i, t := range m.targets { // a trailing ? means optional only in vobject columns; in a header such as "Vegetarian?" it is part of the name
		h := m.header[t.column]
		m.targets[i].optional = t.optional || strings.HasSuffix(h, "?") && slices.Contains(vobject.Table(e.Name).Columns(), h)
	}
	slices.SortStableFunc(m.targets, func(a, b target) int { return a.column - b.column }) // multi-line values are joined in column order
	if err := m.chooseKey(spec.Key); err != nil {
		return nil, err
	}
	m.markIdentifiers()
	if err := m.addCellReplacements(spec); err != nil {
		return nil, err
	}
	m.markLenient()
	if err := m.checkDistinctTargets(); err != nil {
		return nil, err
	}
	if err := m.chooseLinkKeys(); err != nil {
		return nil, err
	}
	m.addFallbacks()
	m.addCompanyDetails()
	if len(m.unmapped) > 0 && !spec.IgnoreUnmapped && !m.isVObject {
		return nil, m.unmappedError()
	}
	if m.key == nil && spec.Mode == api.ImportUpdate {
		return nil, usageError("--key", "an update needs a key to identify each record; map a column to external_id or pass --key")
	}
	return m, nil
}

// unmappedError returns the error for columns without a field. It has the code that the API would return
// for the first one.
func (m *mapping) unmappedError() error {
	first := m.unmapped[0]
	if _, err := m.writableField(first); crm.CodeOf(err) == crm.CodeReadOnly {
		message := fmt.Sprintf(
			`the field is set by the system; pass --map "%s=" to ignore the column, or --ignore-unmapped`, first)
		return &crm.Error{Code: crm.CodeReadOnly, Item: first, Message: message}
	}
	message := fmt.Sprintf(`no field of %s matches this header; `+
		`pass --map "%s=field", --map "%[2]s=" to ignore the column, or --ignore-unmapped`,
		m.entity.Name, first)
	return &crm.Error{Code: crm.CodeUnknownField, Item: strings.Join(m.unmapped, ", "), Message: message}
}

// findColumn returns the index of the column with that header, ignoring case. flag is named in the error
// if there is none.
func (m *mapping) findColumn(flag, header string) (int, error) {
	if i := slices.Index(m.header, header); i >= 0 {
		return i, nil
	}
	normalize := func(s string) string { return strings.TrimSuffix(crm.FoldText(strings.TrimSpace(s)), "?") }
	if i := slices.IndexFunc(m.header, func(h string) bool { return normalize(h) == normalize(header) }); i >= 0 {
		return i, nil
	}
	return 0, usageError(flag, "the file has no column %q%s", header, query.Suggest(header, m.header))
}

func (m *mapping) addExplicitMappings(spec api.ImportSpec) error {
	for _, text := range spec.Map {
		header, path, ok := cutLast(text, "=")
		if !ok {
			return usageError("--map", `%q is not "Header=field"`, text)
		}
		columns, err := m.findJoinedColumns(header)
		if err != nil {
			return err
		}
		if path = strings.TrimSpace(path); path == "" {
			for _, i := range columns {
				m.ignored[i] = true
			}
			continue
		}
		if err := m.addTarget(columns[0], path, columns[1:]...); err != nil {
			return err
		}
		for _, i := range columns {
			m.matchedBy[i] = "explicit"
		}
	}
	return nil
}

// addTarget maps a column, and any that are joined to it, to a field path.
func (m *mapping) addTarget(column int, path string, joined ...int) error {
	t, err := m.parseTarget(path)
	if err != nil {
		return err
	}
	t.column, t.joined = column, joined
	if t.link == nil {
		m.targets = append(m.targets, t)
		return t.checkJoinable()
	}
	return m.addLinkColumn(t)
}

// cutLast cuts s at the last separator, because a header may contain the separator but a path may not.
func cutLast(s, sep string) (before, after string, ok bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// parseTarget parses paths such as "name", "billing_address.city", "account.external_id" and
// "first_name+last_name". A trailing "?" makes the column optional.
func (m *mapping) parseTarget(path string) (target, error) {
	path, optional := strings.CutSuffix(path, "?")
	t, err := m.parsePath(path)
	t.optional = optional
	return t, err
}

func (m *mapping) parsePath(path string) (target, error) {
	if first, last, ok := strings.Cut(path, "+"); ok {
		f, err := m.writableField(first)
		if err != nil {
			return target{}, err
		}
		l, err := m.writableField(last)
		if err == nil && (f.Kind != crm.Text || l.Kind != crm.Text) {
			err = usageError("--map", "%s: a cell can be split only between two text fields", path)
		}
		return target{field: f, lastWordField: l}, err
	}
	name, rest, dotted := strings.Cut(path, ".")
	f, err := m.writableField(name)
	if err != nil {
		return target{}, err
	}
	t := target{field: f, part: catalog.Street}
	switch {
	case f.Kind == crm.Link:
		t.link, err = m.parseLinkMapping(f, rest)
		return t, err
	case dotted && f.Kind == crm.Address:
		if t.part = catalog.AddressPart(rest); !slices.Contains(addressPartNames, rest) {
			return t, usageError("--map", "an address has no part %q, only %s", rest, strings.Join(addressPartNames, ", "))
		}
	case dotted:
		return t, usageError("--map", "%s has no parts", name)
	}
	return t, nil
}

var addressPartNames = []string{string(catalog.Street), string(catalog.City), string(catalog.State), string(catalog.PostalCode), string(catalog.Country)}

// writableField returns the named field, or an error if it does not exist or an import may not write it.
func (m *mapping) writableField(name string) (*crm.Field, error) {
	name = strings.TrimSpace(name)
	f := m.entity.Field(name)
	switch {
	case f == nil && m.acceptsAmountCurrency(name):
		return amountCurrency, nil
	case f == nil:
		message := m.entity.Name + " has no such field" + query.Suggest(name, fieldNames(m.entity))
		return nil, &crm.Error{Code: crm.CodeUnknownField, Item: name, Message: message}
	case m.acceptsSourceTime(f):
	case f.ID != crm.FieldIDField && !f.Historical && (f.ReadOnly || f.ID < crm.FirstField):
		return nil, &crm.Error{Code: crm.CodeReadOnly, Item: name, Message: "the field is set by the system"}
	}
	return f, nil
}

func fieldNames(e *crm.Entity) []string {
	names := []string{"id"}
	for _, f := range e.Fields {
		names = append(names, f.Name)
	}
	return names
}

func (m *mapping) addCellReplacements(spec api.ImportSpec) error {
	for _, text := range spec.MapValue {
		before, value, ok := cutLast(text, "=")
		header, cell, ok2 := strings.Cut(before, ":")
		if !ok || !ok2 {
			return usageError("--map-value", `%q is not "Header:cell=value"`, text)
		}
		i, err := m.findColumn("--map-value", header)
		if err != nil {
			return err
		}
		if m.cellReplacements[i] == nil {
			m.cellReplacements[i] = map[string]string{}
		}
		m.cellReplacements[i][m.replacementKey(i, strings.TrimSpace(cell))] = value
	}
	return nil
}

func (m *mapping) addConstants(spec api.ImportSpec) error {
	for _, text := range spec.Set {
		path, value, ok := strings.Cut(text, "=")
		if !ok {
			return usageError("--set", `%q is not "field=value"`, text)
		}
		t, err := m.parseTarget(strings.TrimSpace(path))
		if err != nil {
			return err
		}
		if t.lastWordField != nil {
			return usageError("--set", "%s: set the two fields separately", path)
		}
		t.column = -1
		if t.link == nil {
			m.constants = append(m.constants, constant{t, value})
		} else if err := m.addLinkConstant(t, value); err != nil {
			return err
		}
	}
	return nil
}

func (m *mapping) addKeyColumns(spec api.ImportSpec) error {
	for _, header := range spec.KeyFrom {
		i, err := m.findColumn("--key-from", header)
		if err != nil {
			return err
		}
		m.keyFrom = append(m.keyFrom, i)
	}
	return nil
}

// addMatches maps the columns that no flag covers by matching their headers to fields. With
// IgnoreUnmapped, a column is also ignored if an earlier one maps to the same field or address part.
func (m *mapping) addMatches(spec api.ImportSpec) {
	for i, h := range m.header {
		if m.ignored[i] || isGenerated(m.header, h) || m.isMapped(i) {
			continue
		}
		t, matchedBy := m.match(h, spec.Key)
		ok := matchedBy != ""
		if spec.IgnoreUnmapped && ok && m.isTargetMapped(t) {
			m.unmapped = append(m.unmapped, h)
			continue
		}
		if t.column = i; ok && !m.hasConstant(t) && (t.link == nil || m.addLinkColumn(t) == nil) {
			if t.link == nil {
				m.targets = append(m.targets, t)
			}
			m.matchedBy[i] = matchedBy
			continue
		}
		if !ok && !slices.Contains(m.keyFrom, i) && !slices.ContainsFunc(m.skips, func(s skipRule) bool { return s.column == i }) {
			m.unmapped = append(m.unmapped, h)
		}
	}
}

// hasConstant reports whether --set already provides a value for t's field or address part.
func (m *mapping) hasConstant(t target) bool {
	return slices.ContainsFunc(m.constants, func(c constant) bool { return c.field == t.field && (c.part == t.part || t.field.Kind != crm.Address) })
}

// match maps a header without the help of flags: as a path, like those in an export, or as a field's name,
// label or alias. matchedBy says how it matched, and is "" if it did not.
func (m *mapping) match(header, key string) (t target, matchedBy string) {
	if header != "id" || key == "id" { // otherwise "id" is another system's key
		if t, err := m.parseTarget(header); err == nil {
			return t, "name"
		}
	}
	t, ok := m.matchAlias(header)
	if !ok {
		t, ok = m.matchFullName(header)
	}
	if !ok {
		t, ok = m.matchSourceTime(header)
	}
	switch {
	case !ok:
		return t, ""
	case slices.Contains([]string{normalizeName(t.field.Name), normalizeName(t.field.Label), normalizeName(string(t.part))}, normalizeName(header)):
		return t, "name"
	}
	return t, "alias"
}

var separatorRemover = strings.NewReplacer(" ", "", "_", "", "-", "")

// normalizeName folds a name and removes its word separators.
func normalizeName(name string) string {
	return separatorRemover.Replace(crm.FoldText(name))
}

func (m *mapping) matchAlias(header string) (target, bool) {
	if t, ok := m.matchSchemaName(header); ok {
		return t, true
	}
	return m.matchTranslation(header)
}

func (m *mapping) matchSchemaName(header string) (target, bool) {
	f, ok := catalog.MatchHeader(m.entity, header)
	if !ok && namesVATNumber(header) {
		f, ok = catalog.MatchHeader(m.entity, field.VATNumber)
	}
	if !ok || f.Kind == crm.Address {
		f, part, ok := catalog.MatchAddressPart(m.entity, header)
		return target{field: f, part: part}, ok
	}
	t, err := m.parseTarget(f.Name)
	return t, err == nil
}

// encryptedField returns the path of the first encrypted field that a column or constant maps to.
func (m *mapping) encryptedField() string {
	targets := slices.Clone(m.targets)
	for _, c := range m.constants {
		targets = append(targets, c.target)
	}
	for _, t := range targets {
		if t.link == nil && t.field != nil && t.field.Kind == crm.Encrypted {
			return m.pathPrefix + t.field.Name
		}
	}
	for _, lm := range m.links {
		if path := lm.mapping.encryptedField(); path != "" {
			return path
		}
	}
	return ""
}
