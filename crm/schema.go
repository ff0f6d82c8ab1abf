package crm

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// Policy is the conflict resolution policy for concurrent edits of one field.
type Policy string

// The policies. An append-only entity needs none, because inserts never conflict.
const (
	Latest     Policy = "latest"     // the later effective time wins; the losing value is kept as a conflict
	AddWins    Policy = "set"        // a removal affects only the elements that its author had seen
	Counter    Policy = "counter"    // deltas add up
	Transition Policy = "transition" // a transition listed in Field.Moves applies; any other is parked
	Review     Policy = "review"     // the current value stays, and the new value is parked
	Strictest  Policy = "strictest"  // for opt-outs: the stricter value wins, also in a merge of records; see Field.Stricter
)

// Home says which territory an entity's records live in.
type Home string

const (
	HomeRoot       Home = "root"       // the territory of the record's root account, else the author's home territory
	HomeShared     Home = "shared"     // the Shared territory
	HomeHeadOffice Home = "headoffice" // the HeadOffice territory
)

// DeletePolicy resolves a conflict between a deletion and a concurrent edit.
type DeletePolicy string

const (
	DeleteReview DeletePolicy = "review"      // the deletion applies and the edit is parked (default)
	EditWins     DeletePolicy = "edit-wins"   // the record is restored and the edit applies
	DeleteWins   DeletePolicy = "delete-wins" // the deletion applies and the edit is kept only as a conflict
)

// An Entity is a record type. Its definition is stored as a record of the entity "entity", and its fields
// as records of "field".
type Entity struct {
	ID           EntityID     `json:"-"`
	Name         string       `json:"-"`      // lower_snake, as in URLs
	Label        string       `json:"label"`  // display name
	Plural       string       `json:"plural"` // plural display name
	Home         Home         `json:"home"`
	Scope        Scope        `json:"scope"`                  // Finish replaces "" with ScopeTerritory
	Parent       string       `json:"parent,omitempty"`       // the Link field that leads toward the root account
	Owned        bool         `json:"owned,omitempty"`        // deleted and restored with its parent
	Delete       DeletePolicy `json:"delete,omitempty"`       // "" is DeleteReview
	Title        []string     `json:"title"`                  // fields that form a record's display name
	Indexes      []Index      `json:"indexes,omitempty"`      // in addition to the automatic ones on Unique, Indexed and Link fields
	System       bool         `json:"system,omitempty"`       // written by nodes, not by users
	Retired      bool         `json:"retired,omitempty"`      // accepts no new records; existing ones are kept
	Layout       *Layout      `json:"layout,omitempty"`       // nil: the default from LayoutOf
	Translations Translations `json:"translations,omitempty"` // translations of the entity's and its fields' labels
	Reference    *Reference   `json:"reference,omitempty"`    // nil unless the entity is a reference table
	Blob         *BlobFields  `json:"blob,omitempty"`         // nil unless its records own blobs
	Fields       []*Field     `json:"-"`                      // sorted by ID
	Secret       bool         `json:"-"`                      // its records, and their existence, are hidden from all users

	// OptionSource makes its records the options of the fields that have it as their Source; see [Setting].
	OptionSource bool `json:"option_source,omitempty"`

	// SortLanguage is the language by which this node sorts the entity's lists, or "". The store sets it. It
	// differs between nodes, so decisions must not read it.
	SortLanguage string `json:"-"`

	properties        SystemProperties  // see EntityID.Properties
	settingProperties SettingProperties // see Builtins

	byName map[string]*Field
	byID   map[wideID]*Field
}

// A wideID is an EntityID or FieldID as a map key. Go has a fast path for 32-bit keys, but not for 16-bit ones.
type wideID uint32

// An Index is a sorted list of the entity's records by the named fields. ID is
// unique within the entity and never reused.
type Index struct {
	ID     uint16   `json:"id"`
	Fields []string `json:"fields"`
}

// A Field is one attribute of an entity.
type Field struct {
	ID        FieldID     `json:"-"`
	Name      string      `json:"-"` // lower_snake
	Label     string      `json:"label"`
	Kind      Kind        `json:"-"`
	KindName  string      `json:"kind"`
	Policy    Policy      `json:"policy,omitempty"` // "" is Latest
	Required  bool        `json:"required,omitempty"`
	Unique    bool        `json:"unique,omitempty"`    // unique within the entity, compared by EqualityKey; enforced by the masters
	Indexed   bool        `json:"indexed,omitempty"`   // has an index, because lists often filter or sort by it
	Search    bool        `json:"search,omitempty"`    // found by the search box
	ReadOnly  bool        `json:"read_only,omitempty"` // set by the system
	Immutable bool        `json:"immutable,omitempty"` // set at creation only
	Target    string      `json:"target,omitempty"`    // for a Link: name of the entity that it refers to
	Scale     uint8       `json:"scale,omitempty"`     // for a Decimal: decimal places to display; the stored value may have more
	Money     bool        `json:"money,omitempty"`     // a Decimal that carries a currency
	Percent   bool        `json:"percent,omitempty"`   // a Decimal in percent, from 0 to 100
	Max       int         `json:"max,omitempty"`       // longest text in bytes; 0 is MaxText
	Series    string      `json:"series,omitempty"`    // document number series: "ORD"; see Field.Numbering
	Default   string      `json:"default,omitempty"`   // parsed by ParseText when a new record omits the field
	Options   []Option    `json:"options,omitempty"`   // for a Choice or Choices: the allowed values; empty allows any text
	Moves     [][2]string `json:"moves,omitempty"`     // for the Transition policy: the allowed (from, to) pairs; empty allows all
	Aliases   []string    `json:"aliases,omitempty"`   // other column headers that an import recognizes
	Format    string      `json:"format,omitempty"`    // FormatIBAN for an encrypted field; FormatEmail or FormatPhone for a set
	Retired   bool        `json:"retired,omitempty"`   // hidden from users; existing values are kept

	// Lookup is for a Text that names a record by its key: LookupSite, LookupTerritory or LookupTemplate. Nodes
	// refuse an unknown key, and the web app offers a picker.
	Lookup string `json:"lookup,omitempty"`

	NumberFormat string `json:"number_format,omitempty"` // for a Series: see IsNumberFormat; "" is the series, a dash and six digits
	NumberStart  int64  `json:"number_start,omitempty"`  // for a Series: the lowest counter that a new record gets

	// AllowDeleted is for a field with a Source: it keeps a setting that was deleted before the edit synced, instead of parking it.
	AllowDeleted bool `json:"allow_deleted,omitempty"`

	// Internal marks a ReadOnly field that only callers with full access see. A node may add its value to an op.
	Internal bool `json:"internal,omitempty"`

	// AllowCycles is for a Link to its own entity that is not a hierarchy, such as a spouse. Without it, the
	// link must never lead back to its record.
	AllowCycles bool `json:"allow_cycles,omitempty"`
	IgnoreCase  bool `json:"ignore_case,omitempty"` // an identifier whose values are equal if they differ only in case; implied for an Email
	Historical  bool `json:"historical,omitempty"`  // a ReadOnly field that an import may set on a new record; an Instant must be in the past

	// Source is for a Choice whose options are the records of that entity; see [Setting]. Options then has their names.
	Source     string   `json:"source,omitempty"`
	Within     string   `json:"within,omitempty"`      // the field that holds the group to which the setting must belong
	AllowOther bool     `json:"allow_other,omitempty"` // also accepts a text that names no setting
	Settings   Settings `json:"settings,omitempty"`    // set by Schema.WithSettings; while nil, any text is accepted

	properties FieldProperties // see Builtins
}

// IsLongText reports whether the field allows a text of more than MaxText bytes.
func (f *Field) IsLongText() bool { return f.Kind == Text && f.Max > MaxText }

// An Option is one allowed value of a Choice or Choices field.
type Option struct {
	Value string `json:"value"`
	Label string `json:"label,omitempty"`
	Color string `json:"color,omitempty"` // one of Colors; "" is gray
}

// Colors lists the colors that an Option can have. They are legible on light and dark backgrounds.
var Colors = []string{"red", "pink", "grape", "violet", "indigo", "blue", "cyan", "teal", "green", "lime", "yellow", "orange"}

// Translations maps a language code, such as "fr", and then an original label to the translated label.
type Translations map[string]map[string]string

// System fields of every record. CreatedAt and CreatedBy are ordinary cells set
// at creation; UpdatedAt, UpdatedBy and IDField are read from the record itself.
const (
	FieldCreatedAt FieldID = 1
	FieldCreatedBy FieldID = 2
	FieldUpdatedAt FieldID = 3
	FieldUpdatedBy FieldID = 4
	FieldIDField   FieldID = 5
	FirstField     FieldID = 16
)

var systemFields = []*Field{
	{ID: FieldCreatedAt, Name: "created_at", Label: "Created", Kind: Instant, ReadOnly: true, Historical: true,
		Aliases: []string{"Created date", "Create date", "Created on", "Created time", "Date created", "Creation date"}},
	{ID: FieldCreatedBy, Name: "created_by", Label: "Created by", Kind: Text, ReadOnly: true},
	{ID: FieldUpdatedAt, Name: "updated_at", Label: "Updated", Kind: Instant, ReadOnly: true},
	{ID: FieldUpdatedBy, Name: "updated_by", Label: "Updated by", Kind: Text, ReadOnly: true},
	{ID: FieldIDField, Name: "id", Label: "Id", Kind: Text, ReadOnly: true},
}

// Field returns the field of that name, or nil. System fields are included.
func (e *Entity) Field(name string) *Field { return e.byName[name] }

// FieldByID returns the field of that id, or nil.
func (e *Entity) FieldByID(id FieldID) *Field { return e.byID[wideID(id)] }

// DeletePolicy returns the entity's policy, DeleteReview by default.
func (e *Entity) DeletePolicy() DeletePolicy {
	if e.Delete == "" {
		return DeleteReview
	}
	return e.Delete
}

// ConflictPolicy returns the field's conflict policy, or the default for its kind if none is set.
func (f *Field) ConflictPolicy() Policy {
	switch {
	case f.Policy != "":
		return f.Policy
	case f.Kind == Choices:
		return AddWins
	}
	return Latest
}

// AllowsTransition reports whether a Transition field may move from one value to another. The empty value
// may move anywhere. A win and a loss cannot replace each other.
func (f *Field) AllowsTransition(from, to string) bool {
	if a, b := f.Settings.ByKey(from), f.Settings.ByKey(to); a.isClosed() && b.isClosed() {
		return a.Result == b.Result
	}
	return len(f.Moves) == 0 || from == "" || from == to || slices.Contains(f.Moves, [2]string{from, to})
}

// Finish builds the lookup tables and automatic indexes of e, and validates the definition. Call it after
// setting the fields, which must be unique by id and name.
func (e *Entity) Finish() error {
	e.byName, e.byID = map[string]*Field{}, map[wideID]*Field{}
	slices.SortFunc(e.Fields, func(a, b *Field) int { return int(a.ID) - int(b.ID) })
	for _, f := range slices.Concat(systemFields, e.Fields) {
		if e.byName[f.Name] != nil || e.byID[wideID(f.ID)] != nil {
			return fmt.Errorf("entity %s: field %s (%d) is defined twice", e.Name, f.Name, f.ID)
		}
		if f.Kind.Opaque() && (f.Unique || f.Search || f.Default != "") {
			return fmt.Errorf("entity %s: field %s is of kind %s, so it cannot be unique, searched or have a default", e.Name, f.Name, f.Kind)
		}
		e.byName[f.Name], e.byID[wideID(f.ID)] = f, f
	}
	if e.Scope == "" {
		e.Scope = ScopeTerritory
	}
	if !slices.Contains(Scopes, e.Scope) {
		return fmt.Errorf("entity %s: scope %.40q is not territory, site or company", e.Name, e.Scope)
	}
	if e.Parent != "" && (e.byName[e.Parent] == nil || e.byName[e.Parent].Kind != Link) {
		return fmt.Errorf("entity %s: parent %q is not a link field of it", e.Name, e.Parent)
	}
	if e.Parent != "" && e.byName[e.Parent].Target == "" {
		return fmt.Errorf("entity %s: parent %q links to no entity", e.Name, e.Parent)
	}
	for _, name := range e.Title {
		if e.byName[name] == nil {
			return fmt.Errorf("entity %s: title field %q does not exist", e.Name, name)
		}
	}
	return e.finishIndexes()
}

// firstAutoIndex is the start of the id range for automatic single-field indexes. Such an index has the id
// firstAutoIndex plus its field's id, so it cannot collide with a declared index.
const firstAutoIndex = 0x4000

func (e *Entity) finishIndexes() error {
	declared := e.Indexes
	if i := slices.IndexFunc(declared, func(x Index) bool { return x.ID >= firstAutoIndex }); i >= 0 {
		declared = declared[:i]
	}
	for _, x := range declared {
		if x.ID == 0 || x.ID >= firstAutoIndex || len(x.Fields) == 0 {
			return fmt.Errorf("entity %s: index %d: want an id of 1..%d and fields", e.Name, x.ID, firstAutoIndex-1)
		}
		for _, name := range x.Fields {
			if f := e.byName[name]; f == nil || f.Kind == Choices || f.Kind == Address || f.Kind.Opaque() || f.ID == FieldIDField {
				return fmt.Errorf("entity %s: index %d: field %q cannot be indexed with others", e.Name, x.ID, name)
			}
		}
	}
	e.Indexes = slices.Clone(declared)
	for _, f := range e.Fields {
		if (f.Unique || f.Indexed || f.Kind == Link || f.Source != "") && f.Kind != Address && !f.Kind.Opaque() {
			e.Indexes = append(e.Indexes, Index{ID: firstAutoIndex + uint16(f.ID), Fields: []string{f.Name}})
		}
	}
	e.Fields, e.Indexes = slices.Clip(e.Fields), slices.Clip(e.Indexes) // copies of e share them
	return nil
}

// A Schema is the live metadata of a cluster. It is immutable once built.
type Schema struct {
	Version     Rev // revision of the newest metadata, rule or permission record
	Entities    []*Entity
	Rules       []*Rule   // in creation order
	Permissions []*Record // of all roles, unordered

	// Attached holds the records of the entities that are AttachedToSchema, unordered. The store sets them, and they do
	// not affect Version or any decision.
	Attached map[EntityID][]*Record

	byName map[string]*Entity
	byID   map[wideID]*Entity

	settings map[string]Settings // by entity

	// compiled holds a *sync.Map. With a field of that type, the compiler would generate the map's generic
	// implementation again for each package that uses a Schema.
	compiled atomic.Value
}

// Compiled returns the result of compile for the key, cached on the schema. compile may run more than once
// if the first calls are concurrent.
func (s *Schema) Compiled(key any, compile func(*Schema) any) any {
	if s.compiled.Load() == nil {
		s.compiled.CompareAndSwap(nil, new(sync.Map))
	}
	cache := s.compiled.Load().(*sync.Map)
	v, ok := cache.Load(key)
	if !ok {
		v, _ = cache.LoadOrStore(key, compile(s))
	}
	return v
}

// NewSchema builds a schema of the system entities and the given ones.
func NewSchema(version Rev, entities ...*Entity) (*Schema, error) {
	for _, e := range entities {
		if err := e.Finish(); err != nil {
			return nil, err
		}
	}
	return schemaOfFinished(version, entities)
}

// finishedSystemEntities holds the entities that all schemas share. They must not be modified.
var finishedSystemEntities = func() []*Entity {
	list := systemEntities()
	for _, e := range list {
		if err := e.Finish(); err != nil {
			panic("crm: invalid system entity: " + err.Error())
		}
	}
	return list
}()

func schemaOfFinished(version Rev, entities []*Entity) (*Schema, error) {
	s := &Schema{Version: version, byName: map[string]*Entity{}, byID: map[wideID]*Entity{}}
	for _, e := range finishedSystemEntities {
		s.Entities = append(s.Entities, new(*e)) // a copy, because the store sets SortLanguage
	}
	s.Entities = append(s.Entities, entities...)
	for _, e := range s.Entities {
		if s.byName[e.Name] != nil || s.byID[wideID(e.ID)] != nil {
			return nil, fmt.Errorf("entity %s (%d) is defined twice", e.Name, e.ID)
		}
		s.byName[e.Name], s.byID[wideID(e.ID)] = e, e
	}
	slices.SortFunc(s.Entities, func(a, b *Entity) int { return int(a.ID) - int(b.ID) })
	return s, s.checkTargets()
}

func (s *Schema) checkTargets() error {
	for _, e := range s.Entities {
		for _, f := range e.Fields {
			if f.Kind == Link && f.Target != "" && s.byName[f.Target] == nil {
				return fmt.Errorf("entity %s: field %s links to %q, which does not exist", e.Name, f.Name, f.Target)
			}
		}
	}
	return nil
}

// Entity returns the entity of that name, or nil.
func (s *Schema) Entity(name string) *Entity { return s.byName[name] }

// EntityByID returns the entity of that id, or nil.
func (s *Schema) EntityByID(id EntityID) *Entity { return s.byID[wideID(id)] }

// EntityNames returns the sorted names of the entities that are neither system entities nor retired.
func (s *Schema) EntityNames() []string {
	var out []string
	for _, e := range s.Entities {
		if !e.System && !e.Retired {
			out = append(out, e.Name)
		}
	}
	slices.Sort(out)
	return out
}

// A Child is a child entity together with its Link field that refers to the parent.
type Child struct {
	Entity *Entity
	Field  *Field
}

// OwnedChildren returns the child entities whose records are deleted with a record of e, sorted by entity
// id.
func (s *Schema) OwnedChildren(e *Entity) []Child {
	var out []Child
	for _, c := range s.Entities {
		if f := c.Field(c.Parent); c.Owned && f != nil && f.Target == e.Name {
			out = append(out, Child{c, f})
		}
	}
	return out
}

// TitleOf returns the record's display name.
func (e *Entity) TitleOf(r *Record) string {
	return e.TitleFrom(func(name string) string {
		f := e.Field(name)
		return f.Display(r.Value(f.ID)).String()
	})
}

// ActiveFields returns the fields that are not retired, sorted by id.
func (e *Entity) ActiveFields() []*Field {
	out := make([]*Field, 0, len(e.Fields))
	for _, f := range e.Fields {
		if !f.Retired {
			out = append(out, f)
		}
	}
	return out
}
