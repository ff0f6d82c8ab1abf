package app

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// ResolveLookups is a [Validator] that applies [ResolveLookup] to the values that an edit changes. An unchanged value
// is accepted even if its record is gone, like the site of an old order.
func ResolveLookups(rd *store.Reader, req *crm.Request, _ time.Time) error {
	lookups := LookupResolver{Reader: rd}
	for i, op := range req.Ops {
		e := rd.Schema().EntityByID(op.Entity)
		if e == nil || e.System {
			continue
		}
		for j, c := range op.Cells {
			f := e.FieldByID(c.Field)
			if f == nil || f.Lookup == "" {
				continue
			}
			v, err := lookups.Resolve(f, c.Value)
			if crm.CodeOf(err) == crm.CodeNotFound {
				old, readErr := rd.Record(op.Entity, op.Record)
				if readErr != nil || old != nil && old.Value(f.ID).Equal(c.Value) || setsKey(rd.Schema(), req.Ops, f, c.Value) {
					err = readErr
				}
			}
			if err != nil {
				return err
			}
			if !v.Equal(c.Value) {
				req.Ops[i].Cells = slices.Clone(req.Ops[i].Cells)
				req.Ops[i].Cells[j].Value = v
			}
		}
	}
	return nil
}

// setsKey reports whether ops create or rename the record that the lookup field f names with v.
func setsKey(s *crm.Schema, ops []crm.Op, f *crm.Field, v crm.Value) bool {
	target, key := s.LookupTarget(f.Lookup)
	return slices.ContainsFunc(ops, func(op crm.Op) bool { return op.Entity == target.ID && op.Draft().Value(key.ID).Equal(v) })
}

// maxListedCodes limits the territory codes in an error.
const maxListedCodes = 20

// A LookupResolver remembers the keys that it has found, because the rows of an import share a few of them.
type LookupResolver struct {
	Reader *store.Reader
	found  map[lookupText]crm.Value
}

type lookupText struct {
	field *crm.Field
	text  string
}

// Resolve is like [ResolveLookup].
func (l *LookupResolver) Resolve(f *crm.Field, v crm.Value) (crm.Value, error) {
	if v.Kind() != crm.Text {
		return v, nil
	}
	text := lookupText{f, v.Str()}
	if key, ok := l.found[text]; ok {
		return key, nil
	}
	key, err := ResolveLookup(l.Reader, f, v)
	if err != nil {
		return key, err
	}
	if l.found == nil {
		l.found = map[lookupText]crm.Value{}
	}
	l.found[text] = key
	return key, nil
}

// ResolveLookup returns the key that v stands for in a field with a [crm.Field.Lookup], as its record spells it. For
// any other field, and with an error, it returns v. The error has crm.CodeNotFound if rd sees no such record.
func ResolveLookup(rd *store.Reader, f *crm.Field, v crm.Value) (crm.Value, error) {
	target, key := rd.Schema().LookupTarget(f.Lookup)
	if target == nil || v.Kind() != crm.Text {
		return v, nil
	}
	for r, err := range rd.Having(target, key, v) {
		if err != nil {
			return v, err
		}
		return r.Value(key.ID), nil
	}
	if f.Lookup == crm.LookupTemplate {
		if current, err := derive.CurrentTemplateName(rd, v); !current.Equal(v) || err != nil {
			return current, err
		}
	}
	var keys []string
	for r, err := range rd.Scan(target) {
		if err != nil {
			return v, err
		}
		keys = append(keys, r.Value(key.ID).Str())
	}
	hint := query.Suggest(v.Str(), keys)
	format := "there is no template named %q; choose an existing one, or create it first%s"
	switch f.Lookup {
	case crm.LookupSite:
		format = "there is no site %q; choose one from Settings > Territories%s"
	case crm.LookupTerritory:
		format = "there is no territory %q; use a code from Settings > Territories%s"
		if slices.Sort(keys); len(keys) > 0 {
			hint = fmt.Sprintf("; valid codes include %s", strings.Join(keys[:min(len(keys), maxListedCodes)], ", ")) + hint
		}
	}
	return v, &crm.Error{Code: crm.CodeNotFound, Item: f.Name, Message: fmt.Sprintf(format, Truncate(v.Str()), hint)}
}
