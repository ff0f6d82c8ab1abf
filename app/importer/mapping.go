package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A target is where the cells of one column of a file go.
type target struct {
	column   int          // index into the header
	field    *crm.Field   //
	part     catalog.Part // of an address
	branch   *branch      // of a link that the cells do not name by its record's id
	last     *crm.Field   // of a name to split: the field that takes the last word
	optional bool         // a cell that is empty or cannot be used leaves the field as it is
}

// A mapping says what becomes of the columns of a file.
type mapping struct {
	schema   *crm.Schema
	entity   *crm.Entity
	header   []string
	cards    bool // the columns are none that a person sees
	targets  []target
	unmapped []string // columns nobody spoke for
	ignored  map[int]bool
	values   map[int]map[string]string // column → folded cell → what stands for it
	set      []constant
	key      *crm.Field // nil: rows have no key
	keyFrom  []int      // columns whose cells, joined by a hyphen, are the key
	skips    []skip     // rows that are left out
	makes    []string   // paths of links whose records are made where they are missing
	branches []*branch
	path     string         // of the link that leads here, with a point behind it
	known    map[int]string // column → how it is known where it goes: see Column
	preset   *preset        // of the program that has written the file; nil: none is known
}

// A constant is a value that every row gets.
type constant struct {
	target
	text string
}

// OwnColumns are those that a file of failed rows has more than its original.
var OwnColumns = []string{"error_line", "error_code", "error", "error_columns"}

// own reports whether an export, or a report of failed rows, has put the column beside the others,
// for people.
func own(header []string, h string) bool {
	link, ok := strings.CutSuffix(h, titled)
	return slices.Contains(OwnColumns, h) || ok && slices.Contains(header, link)
}

// newMapping matches the header with the entity's fields: what the Spec says
// first, then the names, labels and aliases that the schema knows.
func newMapping(schema *crm.Schema, e *crm.Entity, t *fileTable, spec api.ImportSpec) (*mapping, error) {
	m := &mapping{schema: schema, entity: e, header: t.header, cards: t.cards != nil, ignored: map[int]bool{}, values: map[int]map[string]string{}, known: map[int]string{}, makes: spec.CreateLinks}
	for _, step := range []func(api.ImportSpec) error{m.checkMakes, m.addMaps, m.addValues, m.addSet, m.addKey, m.addSkips} {
		if err := step(spec); err != nil {
			return nil, err
		}
	}
	if m.preset = presetOf(m.header); m.preset != nil {
		if err := m.addPreset(m.preset); err != nil {
			return nil, err
		}
	}
	m.addMatches(spec)
	for i, t := range m.targets { // other columns, such as "Vegetarian?", ask something
		h := m.header[t.column]
		m.targets[i].optional = t.optional || strings.HasSuffix(h, "?") && slices.Contains(vobject.Table(e.Name).Columns(), h)
	}
	slices.SortStableFunc(m.targets, func(a, b target) int { return a.column - b.column }) // as lines are put below each other
	if err := m.findKey(spec.Key); err != nil {
		return nil, err
	}
	if err := m.distinct(); err != nil {
		return nil, err
	}
	if len(m.unmapped) > 0 && !spec.IgnoreUnmapped && !m.cards && m.preset == nil {
		return nil, m.unmappedError()
	}
	if m.key == nil && spec.Mode == api.ImportUpdate {
		return nil, misuse("--key", "an update must tell which record a row means; map a column to external_id or name a key")
	}
	return m, m.settleBranches()
}

// unmappedError refuses the columns that have no field, with the code that the API has for the first.
func (m *mapping) unmappedError() error {
	first := m.unmapped[0]
	if _, err := m.field(first); crm.CodeOf(err) == crm.CodeReadOnly {
		return &crm.Error{Code: crm.CodeReadOnly, Item: first, Message: fmt.Sprintf(`the field is set by the system; pass --map "%s=" to leave the column out, or --ignore-unmapped`, first)}
	}
	return &crm.Error{Code: crm.CodeUnknownField, Item: strings.Join(m.unmapped, ", "),
		Message: fmt.Sprintf(`no field of %s is known by this header; say --map "%s=field", --map "%[2]s=" to leave the column out, or --ignore-unmapped`, m.entity.Name, first)}
}

// column finds a column by its header, in any case.
func (m *mapping) column(flag, header string) (int, error) {
	if i := slices.Index(m.header, header); i >= 0 {
		return i, nil
	}
	plain := func(s string) string { return strings.TrimSuffix(crm.FoldText(strings.TrimSpace(s)), "?") }
	if i := slices.IndexFunc(m.header, func(h string) bool { return plain(h) == plain(header) }); i >= 0 {
		return i, nil
	}
	return 0, misuse(flag, "the file has no column %q%s", header, query.Suggest(header, m.header))
}

func (m *mapping) addMaps(spec api.ImportSpec) error {
	for _, text := range spec.Map {
		header, path, ok := cutLast(text, "=")
		if !ok {
			return misuse("--map", `%q is not "Header=field"`, text)
		}
		i, err := m.column("--map", header)
		if err != nil {
			return err
		}
		if path = strings.TrimSpace(path); path == "" {
			m.ignored[i] = true
			continue
		}
		if err := m.addTarget(i, path); err != nil {
			return err
		}
		m.known[i] = "asked"
	}
	return nil
}

// addTarget has the column go where the path leads.
func (m *mapping) addTarget(column int, path string) error {
	t, err := m.parseTarget(path)
	if err != nil {
		return err
	}
	t.column = column
	if t.branch == nil {
		m.targets = append(m.targets, t)
		return nil
	}
	return m.grow(t)
}

// cutLast cuts at the last separator: headers contain anything, paths do not.
func cutLast(s, sep string) (before, after string, ok bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// parseTarget reads "name", "billing_address.city", "account.external_id" and
// "first_name+last_name", each with a "?" behind it where a cell may say nothing.
func (m *mapping) parseTarget(path string) (target, error) {
	path, optional := strings.CutSuffix(path, "?")
	t, err := m.parsePath(path)
	t.optional = optional
	return t, err
}

func (m *mapping) parsePath(path string) (target, error) {
	if first, last, ok := strings.Cut(path, "+"); ok {
		f, err := m.field(first)
		if err != nil {
			return target{}, err
		}
		l, err := m.field(last)
		if err == nil && (f.Kind != crm.Text || l.Kind != crm.Text) {
			err = misuse("--map", "%s: only two text fields share a cell", path)
		}
		return target{field: f, last: l}, err
	}
	name, rest, dotted := strings.Cut(path, ".")
	f, err := m.field(name)
	if err != nil {
		return target{}, err
	}
	t := target{field: f, part: catalog.Street}
	switch {
	case f.Kind == crm.Link:
		t.branch, err = m.parseBranch(f, rest)
		return t, err
	case dotted && f.Kind == crm.Address:
		if t.part = catalog.Part(rest); !slices.Contains(parts, rest) {
			return t, misuse("--map", "an address has no part %q, only %s", rest, strings.Join(parts, ", "))
		}
	case dotted:
		return t, misuse("--map", "%s has no parts", name)
	}
	return t, nil
}

var parts = []string{string(catalog.Street), string(catalog.City), string(catalog.State), string(catalog.PostalCode), string(catalog.Country)}

// field returns a field that an import may write.
func (m *mapping) field(name string) (*crm.Field, error) {
	name = strings.TrimSpace(name)
	f := m.entity.Field(name)
	switch {
	case f == nil:
		return nil, &crm.Error{Code: crm.CodeUnknownField, Item: name, Message: m.entity.Name + " has no such field" + query.Suggest(name, fieldNames(m.entity))}
	case f.ID != crm.FieldIDField && (f.ReadOnly || f.ID < crm.FirstField):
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

func (m *mapping) addValues(spec api.ImportSpec) error {
	for _, text := range spec.MapValue {
		before, value, ok := cutLast(text, "=")
		header, cell, ok2 := strings.Cut(before, ":")
		if !ok || !ok2 {
			return misuse("--map-value", `%q is not "Header:cell=value"`, text)
		}
		i, err := m.column("--map-value", header)
		if err != nil {
			return err
		}
		if m.values[i] == nil {
			m.values[i] = map[string]string{}
		}
		m.values[i][crm.FoldText(strings.TrimSpace(cell))] = value
	}
	return nil
}

func (m *mapping) addSet(spec api.ImportSpec) error {
	for _, text := range spec.Set {
		path, value, ok := strings.Cut(text, "=")
		if !ok {
			return misuse("--set", `%q is not "field=value"`, text)
		}
		t, err := m.parseTarget(strings.TrimSpace(path))
		if err != nil {
			return err
		}
		if t.last != nil {
			return misuse("--set", "%s: set the two fields one by one", path)
		}
		t.column = -1
		if t.branch == nil {
			m.set = append(m.set, constant{t, value})
		} else if err := m.growConstant(t, value); err != nil {
			return err
		}
	}
	return nil
}

func (m *mapping) addKey(spec api.ImportSpec) error {
	for _, header := range spec.KeyFrom {
		i, err := m.column("--key-from", header)
		if err != nil {
			return err
		}
		m.keyFrom = append(m.keyFrom, i)
	}
	return nil
}

// addMatches maps the columns that no flag speaks for. Where columns without a field may be left out,
// so is the second of two that mean the same.
func (m *mapping) addMatches(spec api.ImportSpec) {
	for i, h := range m.header {
		if m.ignored[i] || own(m.header, h) || m.speaksFor(i) {
			continue
		}
		t, by := m.match(h, spec.Key)
		ok := by != ""
		if spec.IgnoreUnmapped && ok && m.taken(t) {
			m.unmapped = append(m.unmapped, h)
			continue
		}
		if t.column = i; ok && !m.constant(t) && (t.branch == nil || m.grow(t) == nil) {
			if t.branch == nil {
				m.targets = append(m.targets, t)
			}
			m.known[i] = by
			continue
		}
		if !ok && !slices.Contains(m.keyFrom, i) && !slices.ContainsFunc(m.skips, func(s skip) bool { return s.column == i }) {
			m.unmapped = append(m.unmapped, h)
		}
	}
}

// constant reports whether --set speaks for the whole of what t fills.
func (m *mapping) constant(t target) bool {
	return slices.ContainsFunc(m.set, func(c constant) bool { return c.field == t.field && (c.part == t.part || t.field.Kind != crm.Address) })
}

// match returns what a header means by itself: a path, as an export writes it,
// or a name, label or alias of a field. By says which, "" if it means nothing.
func (m *mapping) match(header, key string) (t target, by string) {
	if header != "id" || key == "id" { // else it is another program's key
		if t, err := m.parseTarget(header); err == nil {
			return t, "name"
		}
	}
	t, ok := m.aliased(header)
	switch {
	case !ok:
		return t, ""
	case slices.Contains([]string{letters(t.field.Name), letters(t.field.Label), letters(string(t.part))}, letters(header)):
		return t, "name"
	}
	return t, "alias"
}

// letters is a name without what parts its words.
func letters(name string) string {
	return strings.NewReplacer(" ", "", "_", "", "-", "").Replace(crm.FoldText(name))
}

func (m *mapping) aliased(header string) (target, bool) {
	f, ok := catalog.MatchHeader(m.entity, header)
	if !ok || f.Kind == crm.Address {
		f, part, ok := catalog.MatchPart(m.entity, header)
		return target{field: f, part: part}, ok
	}
	if f.ReadOnly {
		return target{}, false
	}
	t, err := m.parseTarget(f.Name)
	return t, err == nil
}

// sealed returns the path of the first sealed field that a column or a constant goes to.
func (m *mapping) sealed() string {
	targets := slices.Clone(m.targets)
	for _, c := range m.set {
		targets = append(targets, c.target)
	}
	for _, t := range targets {
		if t.branch == nil && t.field != nil && t.field.Kind == crm.Sealed {
			return m.path + t.field.Name
		}
	}
	for _, b := range m.branches {
		if path := b.m.sealed(); path != "" {
			return path
		}
	}
	return ""
}
