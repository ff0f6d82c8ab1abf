package crm

import "github.com/tradepost-crm/tradepost/crm/field"

// Scope says where an entity's records may be changed. A master may change records of every scope. Package
// decide enforces it by the node that made the edit, whoever the actor is.
type Scope string

// The scopes.
const (
	ScopeTerritory Scope = "territory" // business data: at the sites that hold the record's territory
	ScopeSite      Scope = "site"      // site settings: at the site that the record's SiteField names
	ScopeCompany   Scope = "company"   // company settings: at no branch
)

// Scopes lists all scopes.
var Scopes = []Scope{ScopeTerritory, ScopeSite, ScopeCompany}

// SiteField is the text field that names the site of a site setting.
const SiteField = field.Site

// IsSettings reports whether the entity's records are site or company settings.
func (e *Entity) IsSettings() bool { return e.Scope == ScopeSite || e.Scope == ScopeCompany }

// IsBusinessData reports whether the entity's records are a branch's daily work, as opposed to settings and records
// that give access. e may be nil.
func (e *Entity) IsBusinessData() bool {
	return e != nil && !e.System && !e.IsSettings() && e.Name != "share" && e.Name != "report_schedule"
}

// BelongsToSite reports whether a site setting, given by its values, belongs to the named site. A setting that
// names no site applies to the whole company, and belongs to none.
func (e *Entity) BelongsToSite(value func(FieldID) Value, site string) bool {
	f := e.Field(SiteField)
	return f != nil && site != "" && FoldCase(value(f.ID).Str()) == FoldCase(site)
}
