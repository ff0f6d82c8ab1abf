package records

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A Projection says which fields of a record a result has.
type Projection struct {
	Fields string `query:"fields" doc:"Fields to return, as name,stage; by default all that have a value"`
	Expand string `query:"expand" doc:"Links to return with the title of their target, as account,owner; * for all"`
}

func (p Projection) encoder(rd *app.Reader, e *crm.Entity) (*app.Encoder, error) {
	v := &app.Encoder{Reader: rd, ExpandAll: p.Expand == "*"}
	var err error
	if v.Fields, err = query.ParseFields(e, p.Fields); err != nil {
		return nil, app.InParam("fields", err)
	}
	if v.ExpandAll {
		return v, nil
	}
	if v.Expand, err = query.ParseFields(e, p.Expand); err != nil {
		return nil, app.InParam("expand", err)
	}
	for _, f := range v.Expand {
		if f.Kind != crm.Link {
			return nil, app.Invalid("expand", "%s is no link but of kind %s", f.Name, f.Kind)
		}
	}
	return v, nil
}

// GetInput is the input of Get.
type GetInput struct {
	app.Ref
	Projection
}

// Get returns a record, or the record that it was merged into.
func Get(rd *app.Reader, in GetInput) (app.JSON[api.Item], error) {
	rd.Scanned++
	e, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return nil, err
	}
	v, err := in.encoder(rd, e)
	if err != nil {
		return nil, err
	}
	if in.Expand == "" { // titles change without the record
		rd.Version = rd.Token(rec).String()
	}
	out := v.Record(rd.Buffer, e, rec)
	return out, cmp.Or(v.Err, rd.Opened(e, rec))
}

// A Selection says which records a list has, and in which order.
type Selection struct {
	Filter string `query:"filter" doc:"Condition, as stage == \"won\" && amount >= 1000"`
	Sort   string `query:"sort" doc:"Fields to sort by, with a minus for descending order: -close_date,name"`
}

func (s Selection) parse(schema *crm.Schema, e *crm.Entity, find query.Finder) (l query.List, err error) {
	l.Entity = e
	if l.Where, err = query.ParseSealed(schema, e, s.Filter, find); err != nil {
		return l, app.InParam("filter", err)
	}
	if l.Sort, err = query.ParseSort(e, s.Sort); err != nil {
		return l, app.InParam("sort", err)
	}
	return l, nil
}

// Paging selects a page of a list.
type Paging struct {
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" doc:"Maximum number of items; 50 by default"`
	Cursor string `query:"cursor" doc:"next of the previous page"`
}

// ListInput is the input of List.
type ListInput struct {
	Entity string `path:"entity"`
	View   string `query:"view" doc:"Name or id of a saved view. Other parameters override it, and a filter narrows it."`
	Selection
	Paging
	Offset int    `query:"offset" minimum:"1" maximum:"2147483647" doc:"Number of records to skip; a cursor is faster"`
	Each   string `query:"each" doc:"A choice field: return the first limit records for each of its values, without further pages"`
	Projection
}

// List returns a page of the records of an entity.
func List(rd *app.Reader, in ListInput) (app.JSON[api.Page], error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return nil, err
	}
	if in, err = withView(rd, e, in); err != nil {
		return nil, err
	}
	sealed := false
	find := func(f *crm.Field, e *crm.Entity, text string) func(crm.Value) bool {
		sealed = true
		return rd.App.Env().Keys.Ring().Search(e.ID, f.ID, text).Matches
	}
	l, err := in.parse(rd.Schema(), e, find)
	if err != nil {
		return nil, err
	}
	l.Cursor, l.Offset, l.Limit = in.Cursor, in.Offset, in.Limit
	if sealed { // a match discloses the value, so the list has only what the user may reveal
		if rd, err = revealable(rd, e); err != nil {
			return nil, err
		}
	}
	v, err := in.encoder(rd, e)
	if err != nil {
		return nil, err
	}
	if in.Each != "" {
		found, err := listEach(rd, l, in.Each, in.Filter, find)
		rd.Scanned += found.Scanned
		out := append(appendItems(rd.Buffer, e, found.Records, v), '}')
		return out, cmp.Or(err, v.Err)
	}
	found, err := rd.List(l)
	if err != nil {
		return nil, err
	}
	rd.Scanned += found.Scanned
	out := appendItems(rd.Buffer, e, found.Records, v)
	if found.Next != "" {
		out = app.AppendString(append(out, `,"next":`...), found.Next)
	}
	n, known, err := count(rd, l, found)
	if known {
		out = strconv.AppendInt(append(out, `,"count":`...), int64(n), 10)
	}
	return append(out, '}'), cmp.Or(err, v.Err)
}

// count returns the length of a list where that costs nothing: for a whole entity, and for a list
// that fits one page.
func count(rd *app.Reader, l query.List, found store.Page) (n int, known bool, err error) {
	switch {
	case found.Next == "" && l.Cursor == "" && (l.Offset == 0 || len(found.Records) > 0):
		return l.Offset + len(found.Records), true, nil
	case l.Where == nil && rd.Whole(l.Entity.ID):
		n, err = rd.Count(l.Entity.ID)
		return n, true, err
	}
	return 0, false, nil
}

// listEach returns the first records with each value of a choice field, and with none: what a board
// shows at first.
func listEach(rd *app.Reader, l query.List, by, filter string, find query.Finder) (all store.Page, err error) {
	f := l.Entity.Field(by)
	if f == nil || f.Kind != crm.Choice {
		return all, app.Invalid("each", "%q is no choice field of %s", app.Truncate(by), l.Entity.Name)
	}
	conditions := []string{by + " == null"}
	for _, o := range f.Options {
		conditions = append(conditions, by+" == "+strconv.Quote(o.Value))
	}
	for _, condition := range conditions {
		if filter != "" {
			condition = "(" + filter + ") && " + condition
		}
		if l.Where, err = query.ParseSealed(rd.Schema(), l.Entity, condition, find); err != nil {
			return all, app.InParam("filter", err)
		}
		found, err := rd.List(l)
		if err != nil {
			return all, err
		}
		all.Records, all.Scanned = append(all.Records, found.Records...), all.Scanned+found.Scanned
	}
	return all, nil
}

func appendItems(dst []byte, e *crm.Entity, records []*crm.Record, v *app.Encoder) []byte {
	dst = append(dst, `{"items":[`...)
	for i, rec := range records {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = v.Record(dst, e, rec)
	}
	return append(dst, ']')
}

// SearchInput is the input of Search.
type SearchInput struct {
	Text   string `query:"q" required:"true" doc:"Words or a telephone number; at most 200 bytes"`
	Entity string `query:"entity" doc:"Entities to search, as account,contact; by default all business entities"`
	Limit  int    `query:"limit" minimum:"1" maximum:"100" doc:"Maximum number of items; 20 by default"`
}

// Search finds records by words or by a telephone number, the best match first.
func Search(rd *app.Reader, in SearchInput) (out api.Items[api.Hit], err error) {
	if len(in.Text) > 200 || len(crm.Words(in.Text)) == 0 {
		return out, app.Invalid("q", "want at least one letter or digit to search for, and at most 200 bytes")
	}
	within, err := searched(rd.Schema(), in.Entity)
	if err != nil {
		return out, err
	}
	hits, err := rd.Search(in.Text, within, cmp.Or(in.Limit, 20))
	rd.Scanned += len(hits)
	out.Items = make([]api.Hit, len(hits))
	for i, h := range hits {
		out.Items[i] = api.Hit{ID: rd.Disclose(h.Record.ID), Entity: h.Entity.Name, Title: h.Title, Token: rd.Token(h.Record).String()}
	}
	return out, err
}

// searched reads entity=account,contact; none named means all that people work with.
func searched(schema *crm.Schema, text string) ([]*crm.Entity, error) {
	list := schema.Names()
	if text != "" {
		list = strings.Split(text, ",")
	}
	var out []*crm.Entity
	for _, name := range list {
		e, err := app.EntityOf(schema, strings.TrimSpace(name))
		if err != nil {
			return nil, err
		}
		out = append(out, e)
	}
	return out, nil
}

// TagsInput is the input of Tags.
type TagsInput struct {
	Entity string `query:"entity" required:"true"`
	Field  string `query:"field" doc:"A set field; tags by default"`
}

// Tags counts the values of a set field, the most frequent first.
func Tags(rd *app.Reader, in TagsInput) (out api.Items[api.TagCount], err error) {
	e, err := app.EntityOf(rd.Schema(), in.Entity)
	if err != nil {
		return out, err
	}
	name := cmp.Or(in.Field, "tags")
	f := e.Field(name)
	switch {
	case f == nil:
		return out, app.UnknownField(e, name)
	case f.Kind != crm.Choices:
		return out, app.Invalid("field", "%s is no set but of kind %s", f.Name, f.Kind)
	}
	counts, err := rd.Elements(e, f)
	for tag, n := range counts {
		out.Items = append(out.Items, api.TagCount{Tag: tag, Count: n})
	}
	slices.SortFunc(out.Items, func(a, b api.TagCount) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Tag, b.Tag)) })
	rd.Scanned += len(out.Items)
	return out, err
}

// Annex returns the files of a record and its open review items.
func Annex(rd *app.Reader, in app.Ref) (api.Annex, error) {
	_, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
	if err != nil {
		return api.Annex{}, err
	}
	files, err := attached(rd, rec.ID)
	if err != nil {
		return api.Annex{}, err
	}
	open, err := ListAttention(rd, AttentionInput{Record: rec.ID})
	return api.Annex{Files: files, Attention: open.Items}, err
}
