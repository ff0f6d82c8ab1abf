package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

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
		out := api.Items[api.TagCount]{Items: []api.TagCount{}}
		for _, tag := range names(counts) {
			out.Items = append(out.Items, api.TagCount{Tag: tag, Count: counts[tag]})
		}
		slices.SortStableFunc(out.Items, func(a, b api.TagCount) int { return cmp.Compare(b.Count, a.Count) })
		return len(out.Items), p.marshal(out)
	})
}
