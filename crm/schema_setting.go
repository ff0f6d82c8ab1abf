package crm

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/field"
)

// Fields of every entity with OptionSource. The decision maintains them.
const (
	FieldSettingKey  FieldID = 110 // empty while the key is the name
	FieldFormerNames FieldID = 111 // one per line, oldest first
)

func (e *Entity) maintainsForSetting(f *Field) bool {
	return e.OptionSource && (f.ID == FieldSettingKey || f.ID == FieldFormerNames)
}

// keySeparator follows the name in a key that needs a suffix to be unique. A value that ends with it is a name that
// several groups have; see [Field.Resolve]. No name contains it.
const keySeparator = "\t"

// The results of a stage.
const (
	ResultOpen = "open"
	ResultWon  = "won"
	ResultLost = "lost"
)

// A Setting is a record that is an option of choice fields, such as a stage. Those fields store its key, and accept and
// show its name. See docs/internals/design/0059-references-by-name.md.
type Setting struct {
	Name        string   `json:"name"`
	FormerNames []string `json:"former_names,omitempty"`
	Group       string   `json:"group,omitempty"`  // name of the setting that owns it, such as a stage's pipeline
	Result      string   `json:"result,omitempty"` // of a stage: open, won or lost

	ID       string  `json:"-"`
	Key      string  `json:"-"` // its first name, made unique; never changes
	GroupKey string  `json:"-"`
	Record   *Record `json:"-"`
}

// SettingOf reads a record of an entity with OptionSource. The result has no group.
func SettingOf(e *Entity, r *Record) *Setting {
	s := &Setting{ID: r.ID.String(), Record: r, Result: e.Row(r).Text(field.Result)}
	if len(e.Title) > 0 {
		s.Name = e.Row(r).Text(e.Title[0])
	}
	s.Key = cmp.Or(r.Value(FieldSettingKey).Str(), s.Name)
	s.FormerNames = strings.FieldsFunc(r.Value(FieldFormerNames).Str(), func(c rune) bool { return c == '\n' })
	return s
}

// Value returns what a field stores to refer to s.
func (s *Setting) Value() Value { return ChoiceValue(s.Key) }

func (s *Setting) isClosed() bool {
	return s != nil && (s.Result == ResultWon || s.Result == ResultLost)
}

// Settings are the live records of one entity, ordered by group, position, creation and name.
type Settings []*Setting

// Find returns the first setting that matches, or nil.
func (list Settings) Find(match func(*Setting) bool) *Setting {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return nil
}

// ByKey returns the setting with that key, or nil.
func (list Settings) ByKey(key string) *Setting {
	return list.Find(func(s *Setting) bool { return s.Key == key })
}

// In returns the settings of the group with that key.
func (list Settings) In(groupKey string) Settings {
	return slices.DeleteFunc(slices.Clone(list), func(s *Setting) bool { return s.GroupKey != groupKey })
}

// Matching returns the settings that a text stands for, at most one per group. Those with that name or ID come first,
// then those that once had the name. Case and accents are ignored.
func (list Settings) Matching(text string) (out Settings) {
	folded := FoldText(text)
	same := func(name string) bool { return FoldText(name) == folded }
	for _, s := range list {
		if s.ID == text || same(s.Name) {
			out = append(out, s)
		}
	}
	for _, s := range list {
		if slices.ContainsFunc(s.FormerNames, same) && len(out.In(s.GroupKey)) == 0 {
			out = append(out, s)
		}
	}
	return out
}

// Named returns the first result of Matching, or nil.
func (list Settings) Named(text string) *Setting { return cmp.Or(list.Matching(text)...) }

// UnusedKey returns key, with a number if one of the settings has it. Keys are compared as an index compares them.
func (list Settings) UnusedKey(key string) string {
	name := nameInKey(key)
	for n := 2; list.Find(func(s *Setting) bool { return FoldText(s.Key) == FoldText(key) }) != nil; n++ {
		key = name + keySeparator + strconv.Itoa(n)
	}
	return key
}

// KeyWithID returns a key that no deleted setting has had.
func (s *Setting) KeyWithID() string { return s.Name + keySeparator + s.ID[len(s.ID)-12:] }

// Closest returns the stage with that name and result, or else the first with the result, or nil.
func (list Settings) Closest(name, result string) *Setting {
	if s := list.Named(name); s != nil && s.Result == result {
		return s
	}
	return list.Find(func(s *Setting) bool { return s.Result == result })
}

func nameInKey(key string) string {
	name, _, _ := strings.Cut(key, keySeparator)
	return name
}

// options returns one option for each distinct name. Open stages run from cool to warm colors.
func (list Settings) options() (out []Option) {
	openColors, openStages, seen := []string{"cyan", "blue", "violet", "orange", "yellow", "pink"}, map[string]int{}, map[string]bool{}
	for _, s := range list {
		o := Option{Value: s.Name}
		switch s.Result {
		case ResultWon:
			o.Color = "green"
		case ResultLost:
			o.Color = "red"
		case ResultOpen:
			o.Color = openColors[openStages[s.GroupKey]%len(openColors)]
			openStages[s.GroupKey]++
		}
		if !seen[s.Name] {
			out, seen[s.Name] = append(out, o), true
		}
	}
	return out
}

// Settings returns the records of the named entity, if it has OptionSource. It ignores permissions. The caller must not
// modify them.
func (s *Schema) Settings(entity string) Settings { return s.settings[entity] }

// SettingRecords returns the records of all settings in a new slice.
func (s *Schema) SettingRecords() (out []*Record) {
	for _, e := range s.Entities {
		for _, setting := range s.settings[e.Name] {
			out = append(out, setting.Record)
		}
	}
	return out
}

// WithSettings returns a copy of s in which the fields with a Source have their options. records are the live records of
// the entities with OptionSource, in any order. They do not affect Version.
func (s *Schema) WithSettings(records []*Record) *Schema {
	out := &Schema{Version: s.Version, Rules: s.Rules, Permissions: s.Permissions, Attached: s.Attached,
		byName: maps.Clone(s.byName), byID: maps.Clone(s.byID), settings: settingsOf(s, records)}
	for _, e := range s.Entities {
		if slices.ContainsFunc(e.Fields, func(f *Field) bool { return f.Source != "" }) {
			e = e.withSettings(out.settings)
			out.byName[e.Name], out.byID[wideID(e.ID)] = e, e
		}
		out.Entities = append(out.Entities, e)
	}
	return out
}

func (e *Entity) withSettings(settings map[string]Settings) *Entity {
	out := *e
	out.Fields, out.byName, out.byID = slices.Clip(slices.Clone(e.Fields)), maps.Clone(e.byName), maps.Clone(e.byID)
	for i, f := range e.Fields {
		if f.Source != "" {
			f = new(*f)
			f.Settings = append(Settings{}, settings[f.Source]...)
			f.Options = f.Settings.options()
			out.Fields[i], out.byName[f.Name], out.byID[wideID(f.ID)] = f, f, f
		}
	}
	return &out
}

func settingsOf(schema *Schema, records []*Record) map[string]Settings {
	out := map[string]Settings{}
	for _, r := range records {
		e := schema.EntityByID(r.Entity)
		out[e.Name] = append(out[e.Name], SettingOf(e, r))
	}
	for name, list := range out {
		sortSettings(schema.Entity(name), list)
	}
	for _, e := range schema.Entities {
		parent := e.Field(e.Parent)
		if parent == nil || out[e.Name] == nil || out[parent.Target] == nil {
			continue
		}
		var grouped Settings
		for _, group := range out[parent.Target] {
			for _, s := range out[e.Name] {
				if s.Record.Value(parent.ID).Link() == group.Record.ID {
					s.Group, s.GroupKey, grouped = group.Name, group.Key, append(grouped, s)
				}
			}
		}
		out[e.Name] = grouped
	}
	return out
}

func sortSettings(e *Entity, list Settings) {
	position := func(s *Setting) int64 {
		if v := e.Row(s.Record).Value(field.Position); !v.IsNull() {
			return v.Int()
		}
		return math.MaxInt64
	}
	created := func(s *Setting) Rev { return cmp.Or(s.Record.Cell(FieldCreatedAt), &Cell{}).Stamp.Rev }
	slices.SortFunc(list, func(a, b *Setting) int {
		return cmp.Or(cmp.Compare(position(a), position(b)), cmp.Compare(created(a), created(b)), cmp.Compare(a.Name, b.Name),
			bytes.Compare(a.Record.ID[:], b.Record.ID[:]))
	})
}

// Definition returns a copy of f as it is stored, without the options that come from its Source.
func (f *Field) Definition() *Field {
	out := *f
	if out.KindName = f.Kind.String(); f.Source != "" {
		out.Options, out.Settings = nil, nil
	}
	return &out
}

// Setting returns the setting that a stored value of f refers to, or nil. f may be nil.
func (f *Field) Setting(v Value) *Setting {
	if f == nil {
		return nil
	}
	return f.Settings.ByKey(v.Str())
}

// Display returns a stored value of f as users see it: a setting's key becomes its name, or its first name if it was
// deleted. Other values are unchanged. Apply it only once, because one setting's name can be another's key. f may be nil.
func (f *Field) Display(v Value) Value {
	if f == nil || f.Source == "" || v.kind != Choice {
		return v
	}
	if s := f.Setting(v); s != nil {
		return ChoiceValue(s.Name)
	}
	return ChoiceValue(nameInKey(v.str))
}

// Resolve returns the stored value for a parsed value of a field with Within. group is the record's value in that other
// field. If it is empty, a name that several groups have means the setting in the first group. The error has CodeInvalid
// if the group has no such setting.
func (f *Field) Resolve(v, group Value) (Value, error) {
	if f.Within == "" || len(f.Settings) == 0 || v.IsNull() {
		return v, nil
	}
	s := f.Setting(v)
	if s != nil && (group.IsNull() || s.GroupKey == group.str) {
		return v, nil
	}
	members := f.Settings.In(cmp.Or(group.str, f.Settings[0].GroupKey))
	if name, isName := strings.CutSuffix(v.str, keySeparator); isName {
		if s = members.Named(name); s != nil {
			return s.Value(), nil
		}
		if group.IsNull() {
			var groups []string
			for _, s := range f.Settings.Matching(name) {
				groups = append(groups, s.Group)
			}
			return v, f.invalid("%q is ambiguous; also set %s to one of: %s", Clip(name), f.Within, strings.Join(groups, ", "))
		}
	}
	return v, f.invalid("%q is not in this %s; choose another %s, or one of: %s", Clip(f.Display(v).str), f.Within, f.Within, listOptions(members.options()))
}

func (f *Field) parseSetting(text string) Value {
	switch matches := f.Settings.Matching(text); {
	case len(matches) == 0:
		return ChoiceValue(text)
	case len(matches) > 1 && f.Within != "":
		return ChoiceValue(text + keySeparator)
	default:
		return matches[0].Value()
	}
}

func (f *Field) checkSetting(key string) error {
	name, isName := strings.CutSuffix(key, keySeparator)
	switch {
	case f.AllowOther, f.Settings.ByKey(key) != nil, isName && f.Within != "" && f.Settings.Named(name) != nil:
		return nil
	case len(f.Settings) == 0:
		return f.invalid("%q does not exist; an administrator can add it in Settings", Clip(nameInKey(key)))
	case f.Settings.Named(nameInKey(key)) != nil: // another setting has the name
		return f.invalid("%q was deleted; choose another", Clip(nameInKey(key)))
	}
	return f.invalid("%q is not one of: %s", Clip(nameInKey(key)), listOptions(f.Options))
}

// GroupAfter returns the value of the field that f is Within, once cells are applied to r. r may be nil.
func (e *Entity) GroupAfter(f *Field, r *Record, cells []Input) (group Value) {
	within := e.Field(f.Within)
	if within == nil {
		return group
	}
	if r != nil {
		group = r.Value(within.ID)
	}
	for _, c := range cells {
		if c.Field == within.ID {
			group = c.Value
		}
	}
	return group
}

// SettingFields returns the fields through which records use the settings of e. Read-only fields, such as those of a
// history, are left out.
func (s *Schema) SettingFields(e *Entity) (out []Child) {
	for _, user := range s.Entities {
		for _, f := range user.Fields {
			if f.Source == e.Name && !f.ReadOnly && !f.Retired {
				out = append(out, Child{user, f})
			}
		}
	}
	return out
}
