package httpapi

import (
	"cmp"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// get answers GET /api/v1/{entity}/{id}?fields=&expand=.
func (s *Server) get(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "fields", "expand")
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "point", func(rd *store.Reader, p *page) (int, error) {
		e, rec, err := app.LiveRecord(rd, r.PathValue("entity"), id)
		if err != nil {
			return 1, err
		}
		v, err := viewOf(rd, e, q)
		if err != nil {
			return 1, err
		}
		if v.expand == nil && !v.every { // titles change without the record
			p.etag = rd.Token(rec).AppendTo(p.etag)
		}
		p.body = appendRecord(p.body, e, rec, v)
		return 1, cmp.Or(v.err, s.opened(rd, caller.Actor, e, rec))
	})
}

// viewOf reads fields= and expand=.
func viewOf(rd *store.Reader, e *crm.Entity, q params) (*view, error) {
	v := &view{rd: rd}
	var err error
	if v.fields, err = query.ParseFields(e, q.text("fields")); err != nil {
		return v, app.InParam("fields", err)
	}
	if q.text("expand") == "*" {
		v.every = true
		return v, nil
	}
	if v.expand, err = query.ParseFields(e, q.text("expand")); err != nil {
		return v, app.InParam("expand", err)
	}
	for _, f := range v.expand {
		if f.Kind != crm.Link {
			return v, app.Invalid("expand", "%s is no link but of kind %s", f.Name, f.Kind)
		}
	}
	return v, nil
}

// list answers GET /api/v1/{entity}?view=&filter=&sort=&limit=&cursor=&offset=&each=&fields=&expand=.
func (s *Server) list(w http.ResponseWriter, r *http.Request, caller Caller) error {
	asked, err := readParams(r, "view", "filter", "sort", "limit", "cursor", "offset", "each", "fields", "expand")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		e, err := app.EntityOf(rd.Schema(), r.PathValue("entity"))
		if err != nil {
			return 0, err
		}
		q, err := viewed(rd, caller.Actor, e.Name, asked)
		if err != nil {
			return 0, err
		}
		sealed := false
		l, err := listOf(rd.Schema(), e, q, s.find(&sealed))
		if err != nil {
			return 0, err
		}
		if sealed {
			if rd, err = forSealed(rd, e); err != nil {
				return 0, err
			}
		}
		v, err := viewOf(rd, e, q)
		if err != nil {
			return 0, err
		}
		if by := q.text("each"); by != "" {
			found, err := listEach(rd, l, by, q.text("filter"), s.find(&sealed))
			if err != nil {
				return 0, err
			}
			appendItems(p, e, found.Records, v)
			p.body = append(p.body, '}')
			return found.Scanned, v.err
		}
		found, err := rd.List(l)
		if err != nil {
			return 0, err
		}
		return found.Scanned, appendList(rd, p, l, found, v)
	})
}

func listOf(schema *crm.Schema, e *crm.Entity, q params, find query.Finder) (query.List, error) {
	l := query.List{Entity: e, Cursor: q.text("cursor")}
	var err error
	if l.Where, err = query.ParseSealed(schema, e, q.text("filter"), find); err != nil {
		return l, app.InParam("filter", err)
	}
	if l.Sort, err = query.ParseSort(e, q.text("sort")); err != nil {
		return l, app.InParam("sort", err)
	}
	if l.Offset, err = q.limit("offset", math.MaxInt32); err != nil {
		return l, err
	}
	l.Limit, err = q.limit("limit", query.MaxLimit)
	return l, err
}

// listEach returns the first records with each value of a choice field, and with none: what a board
// shows at first.
func listEach(rd *store.Reader, l query.List, by, filter string, find query.Finder) (all store.Page, err error) {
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

func appendItems(p *page, e *crm.Entity, records []*crm.Record, v *view) {
	p.body = append(p.body, `{"items":[`...)
	for i, rec := range records {
		if i > 0 {
			p.body = append(p.body, ',')
		}
		p.body = appendRecord(p.body, e, rec, v)
	}
	p.body = append(p.body, ']')
}

// appendList writes a page of a list. The count is there where it costs nothing:
// of a whole entity, and of a list that fits one page.
func appendList(rd *store.Reader, p *page, l query.List, found store.Page, v *view) error {
	appendItems(p, l.Entity, found.Records, v)
	if found.Next != "" {
		p.body = append(p.body, `,"next":`...)
		p.body = appendString(p.body, found.Next)
	}
	count := -1
	switch {
	case found.Next == "" && l.Cursor == "" && (l.Offset == 0 || len(found.Records) > 0):
		count = l.Offset + len(found.Records)
	case l.Where == nil && rd.Whole(l.Entity.ID):
		n, err := rd.Count(l.Entity.ID)
		if err != nil {
			return err
		}
		count = n
	}
	if count >= 0 {
		p.body = append(p.body, `,"count":`...)
		p.body = strconv.AppendInt(p.body, int64(count), 10)
	}
	p.body = append(p.body, '}')
	return v.err
}

// maxHits bounds a search.
const maxHits = 100

// search answers GET /api/v1/search?q=&entity=&limit=.
func (s *Server) search(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "q", "entity", "limit")
	if err != nil {
		return err
	}
	limit, err := q.limit("limit", maxHits)
	if err != nil {
		return err
	}
	if limit == 0 {
		limit = 20
	}
	text := q.text("q")
	if len(text) > 200 || len(crm.Words(text)) == 0 {
		return app.Invalid("q", "want at least one letter or digit to search for, and at most 200 bytes")
	}
	return s.answer(w, r, caller.Actor, "search", func(rd *store.Reader, p *page) (int, error) {
		within, err := searched(rd.Schema(), q.text("entity"))
		if err != nil {
			return 0, err
		}
		hits, err := rd.Search(text, within, limit)
		if err != nil {
			return 0, err
		}
		p.body = append(p.body, `{"items":[`...)
		for i, hit := range hits {
			if i > 0 {
				p.body = append(p.body, ',')
			}
			p.body = appendHit(p.body, rd, hit)
		}
		p.body = append(p.body, ']', '}')
		return len(hits), nil
	})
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

func appendHit(dst []byte, rd *store.Reader, h store.Hit) []byte {
	dst = append(dst, `{"id":"`...)
	dst = appendID(dst, h.Record.ID)
	dst = append(append(dst, `","entity":"`...), h.Entity.Name...)
	dst = appendString(append(dst, `","title":`...), h.Title)
	dst = rd.Token(h.Record).AppendTo(append(dst, `,"token":"`...))
	return append(dst, '"', '}')
}
