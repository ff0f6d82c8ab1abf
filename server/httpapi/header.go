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

// MaxStalenessBound is the largest staleness bound that a bounded read may request.
const MaxStalenessBound = 24 * time.Hour

// parseConsistency parses the consistency and session headers. A session token without a consistency level
// implies session consistency.
func parseConsistency(h http.Header) (crm.Consistency, error) {
	level, session := h.Get(api.HeaderConsistency), h.Get(api.HeaderSession)
	consistency := crm.Consistency{Level: crm.Local}
	if session != "" {
		var err error
		if consistency.Session, err = api.ParseSessionToken(session); err != nil {
			return crm.Consistency{}, app.Invalid(api.HeaderSession, "%s", errorMessage(err))
		}
		consistency.Level = crm.Session
	}
	name, param, _ := strings.Cut(level, ";")
	name, param = strings.TrimSpace(name), strings.TrimSpace(param)
	if name != string(crm.Bounded) && param != "" {
		return crm.Consistency{}, app.Invalid(api.HeaderConsistency, "only the bounded level takes a parameter")
	}
	switch crm.Level(name) {
	case "":
	case crm.Local, crm.Leader:
		consistency.Level = crm.Level(name)
	case crm.Session:
		if session == "" {
			return crm.Consistency{}, app.Invalid(api.HeaderSession,
				"a session read requires a session token; copy it from the %s header of an earlier response",
				api.HeaderSessionToken)
		}
	case crm.Bounded:
		return parseBounded(consistency, param)
	default:
		return crm.Consistency{}, app.Invalid(api.HeaderConsistency, "%q is not local, session, bounded;max=5s or leader", app.Truncate(level))
	}
	return consistency, nil
}

func parseBounded(consistency crm.Consistency, param string) (crm.Consistency, error) {
	text, ok := strings.CutPrefix(param, "max=")
	age, err := time.ParseDuration(text)
	if !ok || err != nil || age <= 0 || age > MaxStalenessBound {
		return crm.Consistency{}, app.Invalid(api.HeaderConsistency,
			"a bounded read requires a maximum staleness, such as bounded;max=5s, up to %s", MaxStalenessBound)
	}
	consistency.Level, consistency.MaxStale = crm.Bounded, age
	return consistency, nil
}

// parseTimeZone returns the time zone that the request names, or nil if it names none.
func parseTimeZone(h http.Header) (*time.Location, error) {
	name := h.Get(api.HeaderTimeZone)
	if name == "" {
		return nil, nil
	}
	zone, err := app.TimeZone(name)
	if err != nil {
		return nil, app.Invalid(api.HeaderTimeZone, "%s", errorMessage(err))
	}
	return zone, nil
}

// parseIfMatch parses the record version that an edit is based on. It returns nil for an empty header or
// "*", which means the current version at this node.
func parseIfMatch(header string) (*crm.Version, error) {
	text := strings.TrimSpace(header)
	if text == "" || text == "*" {
		return nil, nil
	}
	unquoted := strings.TrimPrefix(text, "W/") // compressing proxies turn strong ETags into weak ones
	if n := len(unquoted); n >= 2 && unquoted[0] == '"' && unquoted[n-1] == '"' {
		unquoted = unquoted[1 : n-1]
	}
	version, err := crm.ParseVersion(unquoted)
	if err != nil {
		return nil, app.Invalid("If-Match", "%s", errorMessage(err))
	}
	return &version, nil
}

func errorMessage(err error) string {
	e := app.ErrorOf(err)
	return e.Message
}

// A headerBlock collects the response headers of a read. All values share one string and one slice,
// because allocations dominate the cost of reading a single record. To add a header, append its value to
// text and call endValue with its name.
type headerBlock struct {
	text      []byte
	names     []string
	valueEnds []int
}

func (b *headerBlock) endValue(name string) {
	b.names, b.valueEnds = append(b.names, name), append(b.valueEnds, len(b.text))
}

func (b *headerBlock) copyTo(h http.Header) {
	text, values, start := string(b.text), make([]string, len(b.names)), 0
	for i, name := range b.names {
		values[i] = text[start:b.valueEnds[i]]
		h[name] = values[i : i+1 : i+1]
		start = b.valueEnds[i]
	}
}

// appendFreshness appends the headers that describe the state that was read.
func (b *headerBlock) appendFreshness(f crm.Freshness, now time.Time) {
	b.text = api.AppendSessionToken(b.text, f.SessionToken)
	b.endValue(api.HeaderSessionToken)
	if !f.AsOf.IsZero() {
		b.text = f.AsOf.UTC().AppendFormat(b.text, "2006-01-02T15:04:05.000Z")
		b.endValue(api.HeaderAsOf)
		b.text = strconv.AppendFloat(b.text, staleness(f, now).Seconds(), 'f', 3, 64)
		b.endValue(api.HeaderStaleness)
	}
	b.text = strconv.AppendInt(b.text, int64(f.Pending), 10)
	b.endValue(api.HeaderPending)
	b.text = strconv.AppendBool(b.text, f.Connected)
	b.endValue(api.HeaderConnected)
}

// staleness returns the age of the state that f describes, or 0 if f.AsOf is in the future.
func staleness(f crm.Freshness, now time.Time) time.Duration { return max(0, now.Sub(f.AsOf)) }
