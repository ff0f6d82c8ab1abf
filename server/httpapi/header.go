package httpapi

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// MaxBounded is the largest staleness bound that a bounded read may request.
const MaxBounded = 24 * time.Hour

// parseDemand parses the consistency and session headers. A session token without a consistency level
// implies session consistency.
func parseDemand(h http.Header) (crm.Demand, error) {
	level, session := h.Get(api.HeaderConsistency), h.Get(api.HeaderSession)
	d := crm.Demand{Level: crm.Local}
	if session != "" {
		var err error
		if d.Session, err = api.ParseMark(session); err != nil {
			return crm.Demand{}, app.Invalid(api.HeaderSession, "%s", crmMessage(err))
		}
		d.Level = crm.Session
	}
	name, param, _ := strings.Cut(level, ";")
	name, param = strings.TrimSpace(name), strings.TrimSpace(param)
	if name != string(crm.Bounded) && param != "" {
		return crm.Demand{}, app.Invalid(api.HeaderConsistency, "only the bounded level takes a parameter")
	}
	switch crm.Level(name) {
	case "":
	case crm.Local, crm.Leader:
		d.Level = crm.Level(name)
	case crm.Session:
		if session == "" {
			return crm.Demand{}, app.Invalid(api.HeaderSession, "a session read requires a session token; copy it from the %s header of an earlier response", api.HeaderMark)
		}
	case crm.Bounded:
		return parseBounded(d, param)
	default:
		return crm.Demand{}, app.Invalid(api.HeaderConsistency, "%q is not local, session, bounded;max=5s or leader", app.Truncate(level))
	}
	return d, nil
}

func parseBounded(d crm.Demand, param string) (crm.Demand, error) {
	text, ok := strings.CutPrefix(param, "max=")
	age, err := time.ParseDuration(text)
	if !ok || err != nil || age <= 0 || age > MaxBounded {
		return crm.Demand{}, app.Invalid(api.HeaderConsistency, "a bounded read requires a maximum staleness, such as bounded;max=5s, up to %s", MaxBounded)
	}
	d.Level, d.MaxStale = crm.Bounded, age
	return d, nil
}

// parseIfMatch parses the record version that an edit is based on. Nil means the current version at this
// node.
func parseIfMatch(header string) (*crm.Token, error) {
	text := strings.TrimSpace(header)
	if text == "" || text == "*" {
		return nil, nil
	}
	bare := strings.TrimPrefix(text, "W/") // compressing proxies turn strong ETags into weak ones
	if n := len(bare); n >= 2 && bare[0] == '"' && bare[n-1] == '"' {
		bare = bare[1 : n-1]
	}
	t, err := crm.ParseToken(bare)
	if err != nil {
		return nil, app.Invalid("If-Match", "%s", crmMessage(err))
	}
	return &t, nil
}

func crmMessage(err error) string {
	e := app.ErrorOf(err)
	return e.Message
}

// A headerBlock collects the response headers of a read. All values share one string and one slice,
// because allocations dominate the cost of a point read.
type headerBlock struct {
	text  []byte
	names []string
	ends  []int
}

func (b *headerBlock) end(name string) {
	b.names, b.ends = append(b.names, name), append(b.ends, len(b.text))
}

func (b *headerBlock) set(h http.Header) {
	text, values, from := string(b.text), make([]string, len(b.names)), 0
	for i, name := range b.names {
		values[i] = text[from:b.ends[i]]
		h[name] = values[i : i+1 : i+1]
		from = b.ends[i]
	}
}

// freshness appends the headers that describe the state that was read.
func (b *headerBlock) freshness(f crm.Freshness, now time.Time) {
	b.text = api.AppendMark(b.text, f.Mark)
	b.end(api.HeaderMark)
	if !f.AsOf.IsZero() {
		b.text = f.AsOf.UTC().AppendFormat(b.text, "2006-01-02T15:04:05.000Z")
		b.end(api.HeaderAsOf)
		b.text = strconv.AppendFloat(b.text, staleness(f, now).Seconds(), 'f', 3, 64)
		b.end(api.HeaderStaleness)
	}
	b.text = strconv.AppendInt(b.text, int64(f.Pending), 10)
	b.end(api.HeaderPending)
	b.text = strconv.AppendBool(b.text, f.Connected)
	b.end(api.HeaderConnected)
}

// staleness returns the age of the state that f describes, or 0 if f.AsOf is in the future.
func staleness(f crm.Freshness, now time.Time) time.Duration { return max(0, now.Sub(f.AsOf)) }
