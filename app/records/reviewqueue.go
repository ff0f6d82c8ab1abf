package records

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A ReviewFilter selects items of the review queue. An item matches if one of its entries meets every condition.
type ReviewFilter struct {
	Kind   string       `query:"kind" doc:"conflict, collision, parked, rejected, duplicate, alert or notice"`
	Entity string       `query:"entity" doc:"Only items about this entity or, with record, the entity of that record"`
	Record crm.RecordID `query:"record" doc:"Only items about the record with this ID, or that name it as related"`
	Field  string       `query:"field" doc:"Only items about the field with this name"`
	Site   string       `query:"site" doc:"Only items about an edit made at this site; headoffice means any master"`
	User   string       `query:"user" doc:"Only items about an edit by the user with this email address; me means the caller"`
	Money  bool         `query:"money" doc:"Only items about amounts, prices, quantities, payment terms or whole sales documents"`
	Since  time.Time    `query:"since" doc:"Only items created at or after this time"`
	Until  time.Time    `query:"until" doc:"Only items created before this time"`
}

// ReviewsInput is the input of ListReviews.
type ReviewsInput struct {
	Status string `query:"status" doc:"open (the default), resolved, dismissed or all"`
	ReviewFilter
	Paging
}

// ListReviews returns a page of the review queue: first the items about money, then held edits and alerts, then the
// rest, each newest first.
func ListReviews(rd *app.Reader, in ReviewsInput) (api.ReviewItemList, error) {
	q := &reviewQueue{Reader: rd}
	after, err := hex.DecodeString(in.Cursor)
	if err != nil || len(after) != 0 && len(after) != sortKeySize {
		return api.ReviewItemList{}, invalidReviewCursor()
	}
	items, err := q.find(cmp.Or(in.Status, "open"), in.ReviewFilter)
	if err != nil {
		return api.ReviewItemList{}, err
	}
	out := api.ReviewItemList{Items: []api.ReviewItem{}, Total: len(items)}
	items = slices.DeleteFunc(items, func(item queuedItem) bool { return bytes.Compare(item.sortKey, after) <= 0 })
	if n := (query.List{Limit: in.Limit}).PageSize(); len(items) > n {
		items, out.Next = items[:n], hex.EncodeToString(items[n-1].sortKey)
	}
	for _, item := range items {
		described, err := q.describe(item.entries)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, described)
	}
	return out, nil
}

func invalidReviewCursor() error {
	return app.Invalid("cursor", "the cursor does not belong to this list; start again without it")
}

// SummarizeReviews counts the open items that match a filter.
func SummarizeReviews(rd *app.Reader, in ReviewFilter) (api.ReviewSummary, error) {
	q := &reviewQueue{Reader: rd}
	items, err := q.find("open", in)
	if err != nil {
		return api.ReviewSummary{}, err
	}
	type counts = map[string]int
	out := api.ReviewSummary{Total: len(items), Kinds: counts{}, Entities: counts{}, Fields: counts{}, Sites: counts{}, Users: counts{}}
	count := func(c counts, names []string) {
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			c[name]++
		}
		delete(c, "")
	}
	for _, item := range items {
		var kinds, entities, fields, sites, users []string
		for _, entry := range item.entries {
			kinds = append(kinds, kindOfEntry(entry))
			entities = append(entities, entry.Value(crm.ReviewEntity).Str())
			fields = append(fields, entry.Value(crm.ReviewField).Str())
			for _, author := range authorsOf(entry) {
				sites, users = append(sites, q.sites[author.Node]), append(users, author.Actor)
			}
		}
		count(out.Kinds, kinds)
		count(out.Entities, entities)
		count(out.Fields, fields)
		count(out.Sites, sites)
		count(out.Users, users)
		if slices.ContainsFunc(item.entries, q.isAboutMoney) {
			out.Money++
		}
	}
	out.Orders, err = countOrdersToApprove(rd)
	return out, err
}

// countOrdersToApprove returns 0 at a branch, where nobody can approve an order.
func countOrdersToApprove(rd *app.Reader) (int, error) {
	l, visible, err := app.BuiltinList(rd.Schema(), "order", `approval == "waiting" && status != "cancelled"`, "")
	if !visible || !rd.App.Env().Master {
		return 0, err
	}
	l.Limit = query.MaxLimit
	page, err := rd.List(l)
	return len(page.Records), err
}

// A reviewQueue presents the stored review records, called entries, as one item per dispute.
type reviewQueue struct {
	*app.Reader
	sites   map[crm.NodeID]string // api.HeadOffice for a master; see loadSites
	aliases map[string]string     // the value in sites for each name that a caller may give, in lower case

	byMissing map[crm.RecordID][]*crm.Record // see linkingTo
}

type queuedItem struct {
	entries []*crm.Record // oldest first
	sortKey []byte
}

func newest(entries []*crm.Record) *crm.Record { return entries[len(entries)-1] }

// shownEntry returns the entry whose record and message stand for the item. Of blocked edits, the first has the reason.
func shownEntry(entries []*crm.Record) *crm.Record {
	if kind := crm.DisputeKindOf(entries[0]); kind == crm.DisputeBlocked || kind == crm.DisputeMoved {
		return entries[0]
	}
	return newest(entries)
}

// loadSites reads the nodes once. A record's page has no review items as a rule, and then does not need them.
func (q *reviewQueue) loadSites() error {
	if q.sites != nil {
		return nil
	}
	q.sites, q.aliases = map[crm.NodeID]string{}, map[string]string{api.HeadOffice: api.HeadOffice}
	for node, err := range q.Unscoped().Scan(q.FullSchema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		site := node.Value(crm.NodeSite).Str()
		name := strings.ToLower(site)
		if node.Value(crm.NodeRole).Str() == "master" {
			site = api.HeadOffice
		}
		q.sites[crm.NodeID(node.Value(crm.NodeNumber).Int())] = site
		if site != api.HeadOffice || q.aliases[name] == "" {
			q.aliases[name] = site
		}
	}
	return nil
}

// siteNamed returns the site that a parameter names, or "" if it is empty.
func (q *reviewQueue) siteNamed(param, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	if err := q.loadSites(); err != nil {
		return "", err
	}
	if site, ok := q.aliases[strings.ToLower(name)]; ok {
		return site, nil
	}
	return "", app.Invalid(param, "no site is named %q%s", app.Truncate(name), query.Suggest(name, slices.Sorted(maps.Keys(q.aliases))))
}

// find returns all items that have the status and match the filter, in the order of the queue.
func (q *reviewQueue) find(status string, f ReviewFilter) (items []queuedItem, err error) {
	if err := q.normalize(&f); err != nil {
		return nil, err
	}
	groups, err := q.candidates(status, f)
	if len(groups) == 0 || err != nil {
		return nil, err
	}
	if err := q.loadSites(); err != nil {
		return nil, err
	}
	for _, entries := range groups {
		if slices.ContainsFunc(entries, func(entry *crm.Record) bool { return q.matches(entry, f) }) {
			items = append(items, queuedItem{entries, q.sortKey(entries)})
		}
	}
	slices.SortFunc(items, func(a, b queuedItem) int { return bytes.Compare(a.sortKey, b.sortKey) })
	return items, nil
}

// normalize checks the names in a filter, and replaces them with the stored ones.
func (q *reviewQueue) normalize(f *ReviewFilter) error {
	reviews, err := app.EntityOf(q.Schema(), "review")
	if err == nil && f.Kind != "" {
		err = reviews.FieldByID(crm.ReviewKind).Check(crm.ChoiceValue(f.Kind))
	}
	if err == nil && f.Entity != "" {
		_, err = app.EntityOf(q.Schema(), f.Entity)
	}
	if err != nil {
		return err
	}
	if f.Field != "" && !slices.ContainsFunc(q.Schema().Entities, func(e *crm.Entity) bool { return e.Field(f.Field) != nil }) {
		return &crm.Error{Code: crm.CodeUnknownField, Item: app.Truncate(f.Field), Message: "no such field"}
	}
	if f.User == "me" {
		f.User = q.Actor
	}
	f.Site, err = q.siteNamed("site", f.Site)
	return err
}

// candidates returns the entries of each item that has the status, and is about the filter's record if it has one.
func (q *reviewQueue) candidates(status string, f ReviewFilter) ([][]*crm.Record, error) {
	var conditions []string
	if status != "all" {
		if err := q.Schema().EntityByID(crm.EntityReview).FieldByID(crm.ReviewStatus).Check(crm.ChoiceValue(status)); err != nil {
			return nil, err
		}
		conditions = append(conditions, `status == "`+status+`"`)
	}
	order := ""
	if !f.Record.IsZero() {
		condition, err := subjectFilter(q.Reader, f.Entity, f.Record)
		if err != nil {
			return nil, err
		}
		conditions = append(conditions, condition)
	} else if status != "all" {
		order = field.CreatedAt // that of the index
	}
	var entries []*crm.Record
	err := scanEntries(q.Reader, strings.Join(conditions, " && "), order, func(entry *crm.Record) bool {
		entries = append(entries, entry)
		return true
	})
	groups := crm.GroupDisputes(entries)
	for i := 0; i < len(groups) && !f.Record.IsZero() && err == nil; i++ { // an item can have entries about other records
		groups[i], err = crm.DisputeEntries(q.Reader.Reader, groups[i][0])
	}
	return groups, err
}

// scanEntries passes the entries that match a filter to visit, until that returns false.
func scanEntries(rd *app.Reader, filter, order string, visit func(*crm.Record) bool) (err error) {
	l := query.List{Limit: query.MaxLimit}
	if l.Entity, err = app.EntityOf(rd.Schema(), "review"); err != nil {
		return err
	}
	if l.Where, err = query.Parse(rd.Schema(), l.Entity, filter); err != nil {
		return err
	}
	if l.Sort, err = query.ParseSort(l.Entity, order); err != nil {
		return err
	}
	for more := true; ; {
		page, err := rd.ListFunc(l, func(entry *crm.Record) error {
			if more = visit(entry); !more {
				return store.ErrPageFull
			}
			return nil
		})
		rd.RecordsScanned += page.Scanned
		if l.Cursor = page.Next; !more || page.Next == "" || err != nil {
			return err
		}
	}
}

func (q *reviewQueue) matches(entry *crm.Record, f ReviewFilter) bool {
	has := func(id crm.FieldID, want string) bool { return want == "" || entry.Value(id).Str() == want }
	at := entry.Value(crm.FieldCreatedAt).Time()
	return (f.Kind == "" || kindOfEntry(entry) == f.Kind) && has(crm.ReviewField, f.Field) &&
		(has(crm.ReviewEntity, f.Entity) || !f.Record.IsZero()) &&
		!at.Before(f.Since) && (f.Until.IsZero() || at.Before(f.Until)) &&
		(!f.Money || q.isAboutMoney(entry)) &&
		(f.Site == "" || slices.ContainsFunc(authorsOf(entry), func(s crm.Side) bool { return q.sites[s.Node] == f.Site })) &&
		(f.User == "" || slices.ContainsFunc(authorsOf(entry), func(s crm.Side) bool { return strings.EqualFold(s.Actor, f.User) }))
}

// authorsOf returns the user and node of an entry's losing or held edit, and those of the winning edit if there is one.
func authorsOf(entry *crm.Record) []crm.Side {
	out := []crm.Side{{Actor: entry.Value(crm.ReviewActor).Str(), Node: nodeOfEntry(entry)}}
	if kept := parseConflictSide(entry.Value(crm.ReviewKept).Str()); kept != nil {
		out = append(out, *kept)
	}
	return out
}

// kindOfEntry returns the kind under which an entry is listed. The edits that depend on a held edit count as held.
func kindOfEntry(entry *crm.Record) string {
	if kind := crm.DisputeKindOf(entry); kind == crm.DisputeWork || kind == crm.DisputeBlocked {
		return "parked"
	}
	return entry.Value(crm.ReviewKind).Str()
}

func nodeOfEntry(entry *crm.Record) crm.NodeID { return crm.NodeID(entry.Value(crm.ReviewNode).Int()) }

// isAboutMoney reports whether an entry is about an amount, a value that determines one, or a whole record with a total.
func (q *reviewQueue) isAboutMoney(entry *crm.Record) bool {
	e := q.Schema().Entity(entry.Value(crm.ReviewEntity).Str())
	if e == nil {
		return false
	}
	isMoney := func(f *crm.Field) bool { return f != nil && f.Money }
	hasTotal := func(e *crm.Entity) bool {
		return e != nil && (isMoney(e.Field(field.Total)) || isMoney(e.Field(field.Amount)))
	}
	f := e.Field(entry.Value(crm.ReviewField).Str())
	if f == nil {
		return hasTotal(e) || slices.ContainsFunc(entry.Value(crm.ReviewRelated).Set(), func(ref string) bool {
			entity, _, _ := strings.Cut(ref, ":")
			return hasTotal(q.Schema().Entity(entity))
		})
	}
	return f.Money || hasTotal(e) && f.Kind == crm.Decimal || f.Name == field.PaymentTerms || f.Name == field.Currency
}

const sortKeySize = 2 + 8 + len(crm.RecordID{})

// sortKey returns a key whose byte order is the order of the queue.
func (q *reviewQueue) sortKey(entries []*crm.Record) []byte {
	key, last := append(make([]byte, 0, sortKeySize), 1, 1), newest(entries)
	if slices.ContainsFunc(entries, q.isAboutMoney) {
		key[0] = 0
	}
	switch last.Value(crm.ReviewKind).Str() {
	case "parked", "rejected", crm.KindCollision, crm.KindAlert:
		key[1] = 0
	}
	if crm.DisputeKindOf(last) == "" && last.Value(crm.ReviewCode).Str() == string(crm.CodeDependsOn) {
		key[0], key[1] = 1, 1 // after its cause, which also applies it
	}
	key = binary.BigEndian.AppendUint64(key, ^uint64(last.Value(crm.FieldCreatedAt).Int()))
	return append(key, last.ID[:]...)
}

// subjectFilter returns the filter for the items that have a record as their subject or as a related record.
// Without an entity, it matches every record with the ID.
// The filter avoids the OR operator where possible, because such a condition cannot use the index.
func subjectFilter(rd *app.Reader, entity string, id crm.RecordID) (string, error) {
	filter, entities := `record == "`+id.String()+`"`, rd.Schema().Entities
	if entity != "" {
		e, err := app.EntityOf(rd.Schema(), entity)
		if err != nil {
			return "", err
		}
		ofEntity := `entity == "` + e.Name + `"`
		filter, entities = filter+" && "+ofEntity, []*crm.Entity{e}
	}
	reviews := rd.Schema().EntityByID(crm.EntityReview)
	for _, e := range entities {
		ref := crm.SubjectRef(e, id)
		for _, err := range rd.Having(reviews, reviews.FieldByID(crm.ReviewRelated), crm.ChoicesValue(ref)) {
			if err != nil {
				return "", err
			}
			filter = `((` + filter + `) || "` + ref + `" in related)`
			break
		}
	}
	return filter, nil
}
