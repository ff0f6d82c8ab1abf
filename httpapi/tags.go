package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A TagCount is an element of a set field, and how many records have it.
type TagCount struct {
	Tag   string `json:"tag"`
	Count int    `json:"count"`
}

// listTags answers GET /api/v1/tags?entity=&field=: what the records that this node holds
// have in a set field, the most frequent first.
func (s *Server) listTags(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "entity", "field")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "report", func(rd *store.Reader, p *page) (int, error) {
		e, err := app.EntityOf(rd.Schema(), q.text("entity"))
		if err != nil {
			return 0, err
		}
		f := e.Field(cmp.Or(q.text("field"), "tags"))
		switch {
		case f == nil:
			return 0, app.UnknownField(e, cmp.Or(q.text("field"), "tags"))
		case f.Kind != crm.Choices:
			return 0, app.Invalid("field", "%s is no set but of kind %s", f.Name, f.Kind)
		}
		counts, err := rd.Elements(e, f)
		if err != nil {
			return 0, err
		}
		out := Items[TagCount]{Items: []TagCount{}}
		for _, tag := range names(counts) {
			out.Items = append(out.Items, TagCount{tag, counts[tag]})
		}
		slices.SortStableFunc(out.Items, func(a, b TagCount) int { return cmp.Compare(b.Count, a.Count) })
		return len(out.Items), p.marshal(out)
	})
}

// Tags returns what the records of an entity have in a set field, "tags" if it is "".
func (c *Client) Tags(ctx context.Context, entity, field string) ([]TagCount, error) {
	q := url.Values{"entity": {entity}}
	set(q, "field", field)
	return items[TagCount](ctx, c, request{method: "GET", path: path("tags"), query: q})
}
