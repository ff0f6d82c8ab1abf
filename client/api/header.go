package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// The headers of this API, in canonical form.
const (
	HeaderMark        = "Tradepost-Mark"      // the position an answer was given from: timeline.rev.node.seq
	HeaderAsOf        = "Tradepost-As-Of"     // when the master was there, RFC 3339; absent if never known
	HeaderStaleness   = "Tradepost-Staleness" // seconds since then
	HeaderPending     = "Tradepost-Pending"   // this node's edits that the master has not decided
	HeaderConnected   = "Tradepost-Connected" // whether the node hears from a master
	HeaderConsistency = "Tradepost-Consistency"
	HeaderSession     = "Tradepost-Session"
	HeaderRequestID   = "Tradepost-Request-Id"
	HeaderUnreadable  = "Tradepost-Unreadable" // behind an export: how many sealed values could not be revealed
)

// AppendMark appends "timeline.rev.node.seq".
func AppendMark(dst []byte, m crm.Mark) []byte {
	dst = append(strconv.AppendUint(dst, m.Timeline, 10), '.')
	dst = append(strconv.AppendUint(dst, uint64(m.Rev), 10), '.')
	dst = append(strconv.AppendUint(dst, uint64(m.Node), 10), '.')
	return strconv.AppendUint(dst, uint64(m.Seq), 10)
}

// ParseMark reads what AppendMark wrote.
func ParseMark(s string) (crm.Mark, error) {
	parts := strings.Split(s, ".")
	var n [4]uint64
	for i, bits := range [4]int{64, 63, 32, 63} {
		var err error
		if len(parts) == len(n) {
			n[i], err = strconv.ParseUint(parts[i], 10, bits)
		}
		if len(parts) != len(n) || err != nil {
			return crm.Mark{}, &crm.Error{Code: crm.CodeInvalid, Item: HeaderMark, Message: fmt.Sprintf("%.60q is not a mark such as 1.1204.3.17; take it from the header %s of an answer", s, HeaderMark)}
		}
	}
	return crm.Mark{Timeline: n[0], Rev: crm.Rev(n[1]), Node: crm.NodeID(n[2]), Seq: crm.Seq(n[3])}, nil
}

// SetDemand writes what parseDemand reads.
func SetDemand(h http.Header, d crm.Demand) {
	switch d.Level {
	case "", crm.Local:
		return
	case crm.Bounded:
		h.Set(HeaderConsistency, "bounded;max="+d.MaxStale.String())
	default:
		h.Set(HeaderConsistency, string(d.Level))
	}
	if d.Session != (crm.Mark{}) {
		h.Set(HeaderSession, string(AppendMark(nil, d.Session)))
	}
}

// MaxHeader is the size limit, in bytes, of the request line and headers of a request.
const MaxHeader = 64 << 10
