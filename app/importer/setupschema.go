package importer

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

const (
	maxCustomFields = 500 // of an entity, beyond which an import adds none for unknown columns
	maxLabelBytes   = 100
	maxNameBytes    = 48
	maxChoiceValues = 25 // a column with more distinct values is text

	sourcePrefix = "source_" // for a name that is built in
)

// A columnProfile is what the values of a column show about the kind of field that they need.
type columnProfile struct {
	rows, filled int
	kinds        []crm.Kind // that hold all the values, from the most specific
	values       []string   // the first distinct ones, up to one more than maxChoiceValues
	maxBytes     int
	scale        int
	formats      formatEvidence
	repeats      bool // one of the first values occurs twice
	isCode       bool // the label names an identifier
}

// narrowKinds are the inferred kinds that do not hold every text. A whole number is a decimal, as the next export may show.
var narrowKinds = []crm.Kind{crm.Bool, crm.Decimal, crm.Date, crm.Instant, crm.Email, crm.URL}

// textLabel matches the labels of columns that hold free text, even if their values are digits or repeat.
var textLabel = regexp.MustCompile(`(?i)(name|suffix|street|\bcity|postal ?code|zip|phone( number| - \w+)?|fax)$`)

// codeLabel matches the labels of identifiers, which are text even if they have only digits so far.
var codeLabel = regexp.MustCompile(`(?i)(nr|number|nummer|[ck]ode|\b(no|num|id))\.?$`)

func newColumnProfile(label string) *columnProfile {
	if textLabel.MatchString(label) {
		return &columnProfile{kinds: []crm.Kind{crm.Bool}}
	}
	return &columnProfile{formats: newFormatEvidence(), isCode: codeLabel.MatchString(label),
		kinds: append(slices.Clone(narrowKinds), crm.Choice)}
}

func (p *columnProfile) observe(s string, typed bool, now time.Time) {
	if p.rows++; s == "" {
		return
	}
	p.filled, p.maxBytes = p.filled+1, max(p.maxBytes, len(s))
	if len(p.values) <= maxChoiceValues {
		if slices.Contains(p.values, s) {
			p.repeats = true
			return
		}
		p.values = append(p.values, retain(crm.Truncate(s, maxLabelBytes+utf8.UTFMax)))
	}
	p.kinds = slices.DeleteFunc(p.kinds, func(k crm.Kind) bool { return !fitsKind(s, k, now) })
	if slices.Contains(p.kinds, crm.Instant) {
		p.formats.observeTime(s, crm.Instant, now)
	} else if slices.Contains(p.kinds, crm.Decimal) {
		p.scale = max(p.scale, decimalPlaces(s))
		p.formats.observeNumber(s, typed)
	}
}

// plainNumber leaves out codes and phone numbers, which have leading zeros, a plus sign or many digits.
var plainNumber = regexp.MustCompile(`^-?((0|[1-9]\d{0,8})|(0|[1-9]\d{0,11})\.\d{1,6}|[1-9]\.\d{1,10}E([7-9]|1[01]))$`)

func fitsKind(s string, k crm.Kind, now time.Time) bool {
	switch k {
	case crm.Bool:
		return slices.Contains([]string{"0", "1", "true", "false", "yes", "no"}, strings.ToLower(s))
	case crm.Decimal:
		return plainNumber.MatchString(s)
	case crm.Date, crm.Instant:
		w, ok := scanTime(s)
		_, hasOffset := parseOffset(w.zone)
		ok = ok && !isDigits(s) && slices.Contains(w.widths[:], 4) && (hasOffset || w.zone == "")
		return ok && w.orders(allReadings, now) != 0 && (k == crm.Instant || w.clock == 0)
	case crm.Choice:
		return mayBeOption(s)
	}
	_, err := (&crm.Field{Kind: k}).ParseText(s)
	return err == nil && (k != crm.URL || strings.HasPrefix(s, "http") && strings.Contains(s, "://"))
}

// field returns an unnamed field that holds all the values. A choice has no options, like the built-in industry, so
// that no value becomes part of the schema.
func (p *columnProfile) field() *crm.Field {
	for _, k := range p.kinds {
		switch {
		case k == crm.Bool && 2*p.filled < p.rows && slices.ContainsFunc(p.values, isDigits): // a rarely used number
		case k == crm.Choice && (len(p.values) > maxChoiceValues || p.filled < 3*len(p.values)):
		case k == crm.Decimal && p.hasIdentifiers():
		case k == crm.Decimal:
			return &crm.Field{Kind: k, Scale: uint8(min(p.scale, crm.MaxScale))}
		default:
			return &crm.Field{Kind: k}
		}
	}
	if p.maxBytes > crm.MaxText/8 { // long texts do not count toward the size of an edit
		return &crm.Field{Kind: crm.Text, Max: crm.MaxLongText}
	}
	return &crm.Field{Kind: crm.Text}
}

// hasIdentifiers reports whether a column of numbers is named like an identifier, or has distinct, long values of equal
// length that are not all round.
func (p *columnProfile) hasIdentifiers() bool {
	const minValues, minDigits = 3, 5
	differs := func(s string) bool { return len(s) != p.maxBytes || !isDigits(s) }
	isUnrounded := func(s string) bool { return !strings.HasSuffix(s, "0") }
	return p.isCode || !p.repeats && p.filled >= minValues && p.maxBytes >= minDigits &&
		!slices.ContainsFunc(p.values, differs) && slices.ContainsFunc(p.values, isUnrounded)
}

func isCustom(e *crm.Entity, f *crm.Field) bool {
	return f.ID >= crm.FirstCustomField || e.ID >= crm.FirstCustomEntity && f.ID >= crm.FirstField
}

// customFieldFor returns the last field that was created for a column, or nil.
func customFieldFor(e *crm.Entity, column string) *crm.Field {
	for _, f := range slices.Backward(e.Fields) {
		if isCustom(e, f) && slices.Contains(f.Aliases, column) {
			return f
		}
	}
	return nil
}

func pathOfCustomField(f *crm.Field, hasIDs bool) string {
	if f.Kind == crm.Link && hasIDs {
		return f.Name + ".external_id"
	}
	return f.Name
}

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z]{2})`)
	notInName = regexp.MustCompile(`[^a-z0-9]+`)
)

// labelOf turns the name of a column or table, such as SLAExpirationDate__c, into words.
func labelOf(p *preset.Preset, name string) string {
	words := strings.TrimSuffix(name, p.CustomSuffix)
	if !strings.Contains(words, " ") {
		words = wordStart.ReplaceAllString(strings.ReplaceAll(words, "_", " "), "$1$3 $2$4")
	}
	return crm.Truncate(cmp.Or(strings.Join(strings.Fields(words), " "), name), maxLabelBytes)
}

// nameOf returns a valid name for a field or entity.
func nameOf(label string) string {
	name := strings.Trim(crm.Truncate(notInName.ReplaceAllString(crm.FoldText(label), "_"), maxNameBytes), "_")
	if name == "" { // the label is in another script
		return fmt.Sprintf("%s%08x", sourcePrefix, crc32.ChecksumIEEE([]byte(label)))
	}
	if name[0] < 'a' {
		return sourcePrefix + name
	}
	return name
}

// An entityPlan holds the additions to one entity.
type entityPlan struct {
	*crm.Entity
	added    []*crm.Field
	options  map[string][]crm.Option // by field
	byColumn map[string]*crm.Field
}

// planSchema adds the entities, fields and options that the rows need to the setup, and rules for those fields to the sources.
func (m *migration) planSchema() {
	var plans []*entityPlan
	for _, s := range m.sources {
		if !s.hasRecords() {
			continue
		}
		i := slices.IndexFunc(plans, func(p *entityPlan) bool { return p.Name == s.entity.Name })
		if i < 0 {
			i = len(plans)
			plans = append(plans, &entityPlan{Entity: s.entity, options: map[string][]crm.Option{}, byColumn: map[string]*crm.Field{}})
		}
		for _, column := range slices.Sorted(maps.Keys(s.custom)) {
			m.planColumn(plans[i], s, column)
		}
		for _, u := range s.uses {
			plans[i].addUse(u)
		}
	}
	for _, p := range plans {
		p.addTo(&m.setup)
	}
}

func (m *migration) planColumn(p *entityPlan, s *source, column int) {
	name, profile := s.Names[column], s.custom[column]
	label, inferred := labelOf(m.preset, name), profile.field()
	if target := m.targetOf(profile); target != "" {
		inferred = &crm.Field{Kind: crm.Link, Target: target, AllowCycles: target == p.Name}
	}
	f := cmp.Or(p.byColumn[name], customFieldFor(p.Entity, name), p.preparedField(label))
	if f != nil && f.Aliases != nil && !f.Retired && !f.Money && slices.Contains(narrowKinds, f.Kind) && !slices.Contains(profile.kinds, f.Kind) {
		m.warn(widerFieldWarning, s.header[column], f.Name)
		f, label = nil, label+" ("+inferred.Kind.String()+")"
	}
	builtIn, _ := catalog.MatchHeader(p.Entity, label)
	switch {
	case profile.filled == 0 && (f == nil || f.Kind == crm.Encrypted), f != nil && f.Retired:
		return
	case cmp.Or(f, builtIn, inferred).Kind == crm.Encrypted:
		m.warn(secretColumnWarning, s.header[column], s.file.Name)
		return
	case f == nil && len(p.byColumn) >= maxCustomFields:
		m.warn(tooManyFieldsWarning, p.Name, maxCustomFields)
		return
	case f == nil:
		f = inferred
		f.Label, f.Name, f.Aliases = label, p.unusedName(label), []string{name}
		if builtIn != nil && strings.EqualFold(builtIn.Label, label) {
			f.Label += " (" + m.preset.Name + ")"
		}
	}
	p.byColumn[name] = f
	rule := s.Copy(column, pathOfCustomField(f, inferred.Kind == crm.Link))
	if rule == nil {
		return
	}
	u := &ruleUse{Rule: rule, field: f, isNew: f.ID == 0, rows: profile.filled}
	for _, text := range profile.values {
		u.observeOption(text)
	}
	s.uses = append(s.uses, u)
	if slices.Contains([]crm.Kind{crm.Decimal, crm.Date, crm.Instant}, inferred.Kind) {
		m.formats.possible &= profile.formats.possible
		m.formats.ambiguous |= profile.formats.ambiguous
	}
}

// targetOf returns the entity that has most of a column's first values as IDs, or "" if there is none or several.
func (m *migration) targetOf(p *columnProfile) string {
	counts := map[string]int{}
	for _, text := range p.values {
		if id := m.preset.ID(text); m.ids[hashID(id)] != nil && !isDigits(id) {
			counts[m.ids[hashID(id)].entity.Name]++
		}
	}
	if target := mostCommon(counts); len(counts) == 1 && 2*counts[target] >= len(p.values) {
		return target
	}
	return ""
}

// preparedField returns the custom field that an administrator has created for a column, or nil.
func (p *entityPlan) preparedField(label string) *crm.Field {
	for _, f := range p.ActiveFields() {
		_, isDefined := preset.Definitions()[f.Name]
		isFree := isCustom(p.Entity, f) && f.Aliases == nil && !isDefined && !p.isPlanned(f.Name)
		if isFree && (f.Name == nameOf(label) || strings.EqualFold(f.Label, label)) {
			return f
		}
	}
	return nil
}

func (p *entityPlan) isPlanned(name string) bool {
	for _, f := range p.byColumn {
		if f.Name == name {
			return true
		}
	}
	return false
}

// specialNames mean something to the import or the node, even in an entity that has no such field.
var specialNames = []string{"currency", "territory", "position", "owner_name", "stage", "pipeline"}

func (p *entityPlan) unusedName(label string) string {
	isReserved := func(name string) bool {
		_, isDefined := preset.Definitions()[name]
		return isDefined || p.Field(name) != nil || query.Reserved(name) || slices.Contains(specialNames, name)
	}
	base := nameOf(label)
	if isReserved(base) {
		base = sourcePrefix + base
	}
	name := base
	for n := 2; isReserved(name) || p.isPlanned(name); n++ {
		name = fmt.Sprintf("%s_%d", base, n)
	}
	return name
}

func (p *entityPlan) addUse(u *ruleUse) {
	name := u.field.Name
	isNeeded := u.rows > 0 || name == "external_id"
	if u.isNew && isNeeded && !slices.ContainsFunc(p.added, func(f *crm.Field) bool { return f.Name == name }) {
		p.added = append(p.added, u.field)
	}
	for _, text := range u.newOptions {
		if !slices.ContainsFunc(p.options[name], func(o crm.Option) bool { return crm.FoldText(o.Value) == crm.FoldText(text) }) {
			p.options[name] = append(p.options[name], crm.Option{Value: text})
		}
	}
}

func (p *entityPlan) addTo(s *setup) {
	spec := schemadiff.Entity{Name: p.Name, Want: schemadiff.Members{}, Fields: schemadiff.EntitySpec(&crm.Entity{Fields: p.added}).Fields}
	describe := func(setting api.PlannedSetting) { s.schemaSettings = append(s.schemaSettings, setting) }
	if p.ID == 0 {
		spec.Want.Set("label", p.Label)
		describe(api.PlannedSetting{Kind: "entity", Name: p.Name})
	}
	for _, f := range p.added {
		describe(api.PlannedSetting{Kind: "field", Name: f.Name, Parent: p.Name, Detail: f.Kind.String()})
	}
	for _, name := range slices.Sorted(maps.Keys(p.options)) {
		field := schemadiff.Field{Name: name, Want: schemadiff.Members{}}
		field.Want.Set("options", slices.Concat(p.Field(name).Options, p.options[name]))
		spec.Fields = append(spec.Fields, field)
		for _, o := range p.options[name] {
			describe(api.PlannedSetting{Kind: "option", Name: o.Value, Parent: p.Name + "." + name})
		}
	}
	if spec.Fields != nil || p.ID == 0 {
		s.schema.Entities = append(s.schema.Entities, spec)
	}
}
