package httpapi

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// The witness stands where every answer passes: it reads the ids off the first bytes
// that are to leave, and lets them go when it has an entry of them. So no handler has
// to tell it anything, and none can forget to.

// unseen are routes that show nothing of anybody. They leave an entry only where
// they are denied.
var unseen = map[string]bool{
	"GET /api/v1/placement": true,
	"other other":           true, "GET /livez": true, "GET /readyz": true, "GET /metrics": true, "GET /openapi.json": true, "GET /api/v1/schema": true, "GET /api/v1/status": true,
	"GET /api/v1/about": true, "GET /signin": true, "GET /signin/account": true, "GET /signin/page.js": true, "GET /signin/page.css": true, "GET /signin/openid/{provider}": true,
	"POST " + beaconPath: true, "GET /api/v1/discovery": true,
}

// taking are the GET routes that carry off more than anybody can look at.
var taking = map[string]bool{"/api/v1/export": true, "/api/v1/backup": true, "/api/v1/person/export": true, "/api/v1/audit/export": true, "/api/v1/reports/file": true, "/api/v1/dashboards/{id}/file": true}

// editing are the paths that do nothing but commit edits, each of which is on the disk
// of the witness before, or answer questions that are too long for a GET.
var editing = map[string]bool{
	"/api/v1/{entity}": true, "/api/v1/{entity}/{id}": true, "/api/v1/{entity}/{id}/restore": true, "/api/v1/{entity}/{id}/merge": true,
	"/api/v1/{entity}/duplicates": true, "/api/v1/lead/{id}/convert": true, "/api/v1/mutations": true, "/api/v1/undo": true, "/api/v1/views": true,
	"/api/v1/favourites": true, "/api/v1/favourites/{id}": true, "/api/v1/rules/test": true, "/api/v1/rules/apply": true, "/api/v1/schema": true,
	"/api/v1/attention/{id}/resolve": true, "/api/v1/{entity}/{id}/reveal": true,
	"/api/v1/session": true, "/api/v1/session/passkey": true, // of people whom nobody knows before
}

// A duty is how the requests of one route are put on record.
type duty struct {
	way, action string
	unseen      bool
	foretold    bool // on the disk before anything is done; else within a second after
}

func dutyOf(rt route) duty {
	d := duty{way: rt.method + " " + rt.path, action: rt.action()}
	d.unseen, d.foretold = unseen[d.way], taking[rt.path] || rt.method != "GET" && rt.method != "other" && !editing[rt.path] && !unseen[d.way]
	return d
}

// action names what a route does: by the fixed words of its path, or by its method.
func (r route) action() string {
	var words []string
	for word := range strings.SplitSeq(strings.TrimPrefix(r.path, "/api/v1/"), "/") {
		if word != "" && word[0] != '{' {
			words = append(words, word)
		}
	}
	switch {
	case len(words) == 0 && r.method == "GET" && strings.HasSuffix(r.path, "{id}"):
		words = []string{"open"}
	case len(words) == 0 && r.method == "GET":
		words = []string{"list"}
	case len(words) == 0 && r.method == "POST":
		words = []string{"create"}
	case len(words) == 0 || r.method == "DELETE":
		words = append(words, strings.ToLower(r.method))
	}
	return strings.Join(words, ".")
}

// A look is what one request shows or does.
type look struct {
	log   *audit.Log // nil: there is no witness
	entry audit.Entry
	duty  duty

	strangers *strangers
	guard     *guard
	metrics   *metrics
	addr      string    // of who asks
	proved    time.Time // when he has last proved who he is
}

// look begins the entry of a request.
func (s *Server) look(d duty, r *http.Request, id string, at time.Time) look {
	l := look{log: s.cfg.Audit, duty: d, strangers: &s.strangers, guard: s.guard, metrics: s.metrics, addr: addressOf(r)}
	if l.log == nil {
		return l
	}
	l.entry = audit.Entry{Time: at, Action: d.action, Way: d.way, Request: id, Reason: app.Truncate(r.Header.Get(api.HeaderReason)), Entity: app.Truncate(r.PathValue("entity"))}
	if l.entry.Entity == "" && strings.Contains(r.URL.RawQuery, "entity=") {
		l.entry.Entity = app.Truncate(r.URL.Query().Get("entity"))
	}
	if id, ok := recordID(r.PathValue("id")); ok {
		l.entry.Records = append(l.entry.Records, id)
	}
	return l
}

// foretell has the caller's request on the disk, if its route is to do that, before anything
// is done.
func (l *look) foretell(c Caller) error {
	l.entry.Actor, l.proved = c.Actor, c.AuthenticatedAt
	if l.log == nil || !l.duty.foretold {
		return nil
	}
	return l.log.Write(l.entry)
}

// recognise has it on the disk that a stranger has proved to be actor, before he gets anything.
func (l *look) recognise(actor string) error {
	l.duty.foretold = true
	return l.foretell(Caller{Caller: app.Caller{Actor: actor}})
}

// tell puts on record what body shows, or that the request was refused.
func (l *look) tell(body []byte) error {
	outcome := l.entry.Outcome
	denied := outcome == string(crm.CodeUnauthorized) || outcome == string(crm.CodeForbidden)
	if l.log == nil || l.duty.unseen && !denied || l.duty.foretold && outcome == "" {
		return nil
	}
	stranger := l.entry.Actor == "" || outcome == string(crm.CodeUnauthorized)
	if stranger && !l.strangers.admit(&l.entry, l.addr) {
		return nil
	}
	l.entry.Records = appendShown(l.entry.Records, body)
	var held error
	if outcome == "" {
		if held = l.pass(false); held != nil {
			l.entry.Outcome, l.entry.Records = string(crm.CodeOf(held)), nil
		}
	}
	return cmp.Or(l.log.Add(l.entry), held)
}

// pass returns the error of an answer that may not leave because its reader has seen too much.
func (l *look) pass(export bool) error {
	held := l.guard.pass(anomaly.Look{Actor: l.entry.Actor, At: l.entry.Time, Addr: l.addr, Proved: l.proved, Export: export, Records: l.entry.Records})
	l.metrics.saw(l.entry.Actor, len(l.entry.Records), export, held != nil)
	return held
}

// carry has a part of an export on the disk before it leaves.
func (l *look) carry(part []*crm.Record) error {
	if l.log == nil {
		return nil
	}
	e := l.entry
	e.Records = make([]crm.RecordID, len(part))
	for i, rec := range part {
		e.Records[i] = rec.ID
	}
	l.entry.Records = e.Records
	held := l.pass(true)
	if held != nil {
		e.Outcome, e.Records = string(crm.CodeOf(held)), nil
	}
	return cmp.Or(l.log.Write(e), held)
}

// idMark begins each record that an answer shows. No text that somebody has entered
// can hold it, because its quotation marks are escaped.
var idMark = []byte(`{"id":"`)

// near is how far back an id is looked for before it is told again: the owner of many
// records in a list stands beside each.
const near = 16

// appendShown appends the ids of the records in body, but for those that ids has
// already, and most of those that body repeats.
func appendShown(ids []crm.RecordID, body []byte) []crm.RecordID {
	asked := len(ids)
	for {
		i := bytes.IndexByte(body, '{')
		if i < 0 || len(body) < i+len(idMark)+36 {
			return ids
		}
		if body = body[i:]; !bytes.HasPrefix(body, idMark) {
			body = body[1:]
			continue
		}
		body = body[len(idMark):]
		id, ok := recordID(body[:36])
		if ok && !slices.Contains(ids[:asked], id) && !slices.Contains(ids[max(0, len(ids)-near):], id) {
			ids = append(ids, id)
		}
	}
}

// recordID is crm.ParseRecordID without an error, or memory, for what is no id.
func recordID[T string | []byte](text T) (id crm.RecordID, ok bool) {
	if len(text) != 36 {
		return id, false
	}
	var digits [32]byte
	n := copy(digits[:], text[:8])
	for _, at := range []int{9, 14, 19} {
		n += copy(digits[n:], text[at:at+4])
	}
	copy(digits[n:], text[24:])
	_, err := hex.Decode(id[:], digits[:])
	return id, err == nil && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-'
}
