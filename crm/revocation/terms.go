package revocation

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A rule says which changes of a field take access away. Without narrows, each element of the field is a term.
type rule struct {
	field   string
	narrows func(from, to crm.Value) bool
	denies  bool // an element takes access away instead of giving it
}

// tracked has the rules of the entities that control access, and whether deleting a record takes access away.
var tracked = map[string]struct {
	deletion bool
	rules    []rule
}{
	"user": {true, []rule{
		{field: field.Active, narrows: becomes(crm.BoolValue(false))},
		{field: field.Site, narrows: differs},
		{field: field.Email, narrows: differs},
		{field: field.Roles}, {field: field.SigninSites}, {field: field.Team}, {field: field.Successor},
	}},
	"credential": {true, nil},
	"service_account": {true, []rule{
		{field: field.Active, narrows: becomes(crm.BoolValue(false))},
		{field: field.Site, narrows: differs},
		{field: field.TokenHash, narrows: differs},
		{field: field.OldTokenHash, narrows: differs},
		{field: field.OldUntil, narrows: differs},
		{field: field.Until, narrows: isEarlier},
		{field: field.Addresses, narrows: allowsFewer},
		{field: field.Roles},
	}},
	"permission": {true, []rule{
		{field: field.Read, narrows: isLower}, {field: field.Create, narrows: isLower},
		{field: field.Edit, narrows: isLower}, {field: field.Delete, narrows: isLower},
		{field: field.Export, narrows: isLower}, {field: field.Reveal, narrows: isLower},
		{field: field.Import, narrows: isLower},
		{field: field.Only, narrows: allowsFewer},
		{field: field.RequireMFA, narrows: becomes(crm.BoolValue(true))},
		{field: field.Hidden, denies: true}, {field: field.Fixed, denies: true},
	}},
	"site":        {false, []rule{{field: field.Territories}, {field: field.SigninFor}, {field: field.DelegatedRoles}}},
	"node":        {false, []rule{{field: field.Status, narrows: becomes(crm.ChoiceValue("removed"))}}},
	"break_glass": {false, []rule{{field: field.Until, narrows: isEarlier}}},
	"share":       {true, []rule{{field: field.Edit, narrows: turnsOff}}},

	"contact": {false, append([]rule{{field: field.Portal, narrows: turnsOff}}, optOutRules...)},
	"lead":    {false, optOutRules},
	"consent": {false, []rule{{field: field.Withdrawn, narrows: isSet}}},

	// Integrations. Every branch can read a statement, so no rule may put an address or a secret in one.
	"webhook":        {true, []rule{{field: field.Disabled, narrows: isSet}}},
	"plugin":         {true, []rule{{field: field.Enabled, narrows: turnsOff}}},
	"mailbox":        {true, nil},
	"mailbox_state":  {true, nil},
	"phone_line":     {true, nil},
	"mail_provider":  {false, []rule{{field: field.Settings, narrows: isCleared}, {field: field.Secret, narrows: isCleared}}},
	"mirror_setting": {false, []rule{{field: field.Settings, narrows: isCleared}, {field: field.Password, narrows: isCleared}}},
}

var optOutRules = []rule{
	{field: field.HasOptedOutOfEmail, narrows: becomes(crm.BoolValue(true))},
	{field: field.DoNotCall, narrows: becomes(crm.BoolValue(true))},
}

func differs(from, to crm.Value) bool   { return !from.Equal(to) }
func turnsOff(from, to crm.Value) bool  { return from.Bool() && !to.Bool() }
func isSet(from, to crm.Value) bool     { return from.IsNull() && !to.IsNull() }
func isCleared(from, to crm.Value) bool { return isSet(to, from) }
func isEarlier(from, to crm.Value) bool { return to.Time().Before(from.Time()) }

func becomes(v crm.Value) func(from, to crm.Value) bool {
	return func(from, to crm.Value) bool { return to.Equal(v) && !from.Equal(v) }
}

func isLower(from, to crm.Value) bool {
	levels := []string{"own", "team", "territory", "all"}
	return slices.Index(levels, to.Str()) < slices.Index(levels, from.Str())
}

// allowsFewer compares lists that allow everything while they are empty.
func allowsFewer(from, to crm.Value) bool {
	isDropped := func(element string) bool { return !slices.Contains(to.Set(), element) }
	return !to.IsNull() && (from.IsNull() || slices.ContainsFunc(from.Set(), isDropped))
}

func elementsOf(v crm.Value) []string {
	if v.IsNull() || v.Kind() == crm.Choices {
		return v.Set()
	}
	return []string{v.String()}
}

// Affects reports whether a change to a record of e can make or lift a revocation. before is nil for a new record.
func Affects(e *crm.Entity, before, after *crm.Record) bool {
	t, ok := tracked[e.Name]
	switch {
	case !ok:
		return IsBlockEntity(e)
	case crm.IsCredentialCopy(after):
		return false
	case e.ID == crm.EntityNode && after.Value(crm.NodeRole).Str() == "master": // a restore chooses the masters itself
		return false
	case before == nil:
		return true
	case before.Deleted || after.Deleted:
		return t.deletion && before.Deleted != after.Deleted
	}
	return e.Name == "user" || slices.ContainsFunc(t.rules, func(x rule) bool {
		return differs(e.Row(before).Value(x.field), e.Row(after).Value(x.field))
	})
}

// Between returns the revocations that a change makes, without their Timeline, Rev and Branch. s is the schema before
// the change, for which [Affects] must be true.
func Between(s *crm.Schema, before, after *crm.Record) (out []Revocation) {
	e := s.EntityByID(after.Entity)
	if IsBlockEntity(e) { // see Key.Block
		return nil
	}
	base := Revocation{Term: Term{Entity: e.ID, Record: after.ID}}
	if e.ID == crm.EntityNode {
		base.Node = crm.NodeID(after.Value(crm.NodeNumber).Int())
	}
	if e.ID == crm.EntityPermission {
		base.Role, base.Object = after.Value(crm.PermissionRole).Str(), after.Value(crm.PermissionEntity).Str()
		if (before == nil || before.Deleted) && !after.Deleted && hasWildcard(s, base.Role) {
			before = unlimitedPermission() // the new permission replaces the wildcard, which may be wider in a backup
		}
	}
	if before == nil || before.Deleted {
		return nil
	}
	if after.Deleted {
		if e.Name == "user" {
			base.Address = AddressID(e.Row(before).Text(field.Email))
		}
		return []Revocation{base}
	}
	add := func(f crm.FieldID, element string) {
		v := base
		v.Field, v.Element = f, element
		out = append(out, v)
	}
	for _, x := range tracked[e.Name].rules {
		from, to := e.Row(before).Value(x.field), e.Row(after).Value(x.field)
		if x.denies {
			from, to = to, from
		}
		if x.narrows == nil {
			for _, element := range elementsOf(from) {
				if !slices.Contains(elementsOf(to), element) {
					add(e.Field(x.field).ID, element)
				}
			}
		} else if x.narrows(from, to) {
			add(e.Field(x.field).ID, "")
			out[len(out)-1].Value, out[len(out)-1].OptOut = encode(to), e.Field(x.field).IsOptOut(to)
		}
	}
	if e.Name == "user" {
		switch from, to := crm.GenerationOf(before), crm.GenerationOf(after); {
		case from.Credentials != to.Credentials:
			add(crm.UserCredentialGeneration, "")
		case from.Latest != to.Latest:
			add(crm.UserSessionGeneration, "")
		}
	}
	return out
}

func encode(v crm.Value) []byte {
	b, err := v.MarshalJSON()
	if err != nil {
		panic("revocation: cannot encode value: " + err.Error())
	}
	return b
}

// SignsOut reports whether v is a sign-out or a reset of a user. Those are events, which no state of the user satisfies.
func (v Revocation) SignsOut() bool { return v.Field != 0 && v.Element == "" && v.Value == nil }

// Narrow returns the value that v leaves in its field of r, a live record of e, and whether that is a change.
func (v Revocation) Narrow(e *crm.Entity, r *crm.Record) (_ crm.Value, changed bool) {
	f, rules, current := e.FieldByID(v.Field), tracked[e.Name].rules, r.Value(v.Field)
	i := slices.IndexFunc(rules, func(x rule) bool { return f != nil && x.field == f.Name })
	if i < 0 || v.Lifted {
		return current, false
	}
	if narrows := rules[i].narrows; narrows != nil {
		limit, err := f.ParseJSON(v.Value)
		return limit, err == nil && narrows(current, limit)
	}
	others := slices.DeleteFunc(slices.Clone(elementsOf(current)), func(s string) bool { return s == v.Element })
	isPresent := len(others) < len(elementsOf(current))
	if rules[i].denies {
		return crm.ChoicesValue(append(others, v.Element)...), !isPresent
	}
	if len(others) == 0 {
		return crm.Value{}, isPresent
	}
	return crm.ChoicesValue(others...), isPresent
}

// Forbids reports whether r, a record of e, gives access that v took away. It is false if [Revocation.SignsOut].
func (v Revocation) Forbids(e *crm.Entity, r *crm.Record) bool {
	if r.Deleted || v.Lifted || v.Block != nil {
		return false
	}
	_, changed := v.Narrow(e, r)
	return changed || v.Field == 0
}

// ChangesEmail reports whether v, a revocation about a record of e, replaces the address with which a user signs in.
func (v Revocation) ChangesEmail(e *crm.Entity) bool {
	return e != nil && e.Name == "user" && v.Field == e.Field(field.Email).ID
}

// Allowing returns v, lifted as far as r requires. It keeps no value of a record that is deleted, or whose entity e only
// the masters hold.
func (v Revocation) Allowing(e *crm.Entity, r *crm.Record) Revocation {
	switch {
	case v.Value == nil:
		v.Lifted, v.Block = true, nil
	case r.Deleted || e.Home == crm.HomeHeadOffice:
		v.Lifted, v.Value = true, encode(crm.Value{})
	default:
		v.Value = encode(r.Value(v.Field))
	}
	return v
}
