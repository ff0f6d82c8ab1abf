package app

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// BuiltinList returns the query for a list whose filter and sort order are part of the product, such as a section of an
// overview. visible is false if the schema lacks the entity or a field of the filter, as it does for a caller who may not
// read them. The list is not sorted by such a field. The filter may name options that an admin has removed.
func BuiltinList(schema *crm.Schema, entity, where, sort string) (l query.List, visible bool, err error) {
	if l.Entity = schema.Entity(entity); l.Entity == nil {
		return l, false, nil
	}
	l.Where, err = query.ParseWith(schema, l.Entity, where, query.Options{AnyChoice: true})
	if crm.CodeOf(err) == crm.CodeUnknownField {
		return l, false, nil
	}
	if err != nil {
		return l, false, err
	}
	isHidden := func(key string) bool { return l.Entity.Field(strings.TrimPrefix(key, "-")) == nil }
	l.Sort, err = query.ParseSort(l.Entity, strings.Join(slices.DeleteFunc(strings.Split(sort, ","), isHidden), ","))
	return l, err == nil, err
}
