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
	HeaderSessionToken = "Tradepost-Session-Token" // the position that the response reflects: timeline.rev.node.seq
	HeaderAsOf         = "Tradepost-As-Of"         // when the master was at that position, RFC 3339; absent if unknown
	HeaderStaleness    = "Tradepost-Staleness"     // seconds since HeaderAsOf
	HeaderPending      = "Tradepost-Pending"       // number of this node's edits that the masters have not committed
	HeaderConnected    = "Tradepost-Connected"     // whether the node is in contact with a master
	HeaderConsistency  = "Tradepost-Consistency"
	HeaderSession      = "Tradepost-Session"
	HeaderTimeZone     = "Tradepost-Time-Zone" // IANA name of the caller's time zone
	HeaderRequestID    = "Tradepost-Request-Id"
	HeaderUnreadable   = "Tradepost-Unreadable" // trailer of an export: how many encrypted values could not be decrypted
)

// AppendSessionToken appends token to dst as "timeline.rev.node.seq".
func AppendSessionToken(dst []byte, token crm.SessionToken) []byte {
	dst = append(strconv.AppendUint(dst, token.Timeline, 10), '.')
	dst = append(strconv.AppendUint(dst, uint64(token.Rev), 10), '.')
	dst = append(strconv.AppendUint(dst, uint64(token.Node), 10), '.')
	return strconv.AppendUint(dst, uint64(token.Seq), 10)
}

// ParseSessionToken parses the format of AppendSessionToken.
func ParseSessionToken(s string) (crm.SessionToken, error) {
	parts := strings.Split(s, ".")
	var n [4]uint64
	for i, bits := range [4]int{64, 63, 32, 63} {
		var err error
		if len(parts) == len(n) {
			n[i], err = strconv.ParseUint(parts[i], 10, bits)
		}
		if len(parts) != len(n) || err != nil {
			message := fmt.Sprintf("%.60q is not a session token such as 1.1204.3.17; copy it from the %s header of a response",
				s, HeaderSessionToken)
			return crm.SessionToken{}, &crm.Error{Code: crm.CodeInvalid, Item: HeaderSessionToken, Message: message}
		}
	}
	return crm.SessionToken{Timeline: n[0], Rev: crm.Rev(n[1]), Node: crm.NodeID(n[2]), Seq: crm.Seq(n[3])}, nil
}

// SetConsistency sets the request headers that ask for the given read consistency.
func SetConsistency(h http.Header, consistency crm.Consistency) {
	switch consistency.Level {
	case "", crm.Local:
		return
	case crm.Bounded:
		h.Set(HeaderConsistency, "bounded;max="+consistency.MaxStale.String())
	default:
		h.Set(HeaderConsistency, string(consistency.Level))
	}
	if consistency.Session != (crm.SessionToken{}) {
		h.Set(HeaderSession, string(AppendSessionToken(nil, consistency.Session)))
	}
}

// MaxHeaderBytes is the size limit of the request line and headers of a request.
const MaxHeaderBytes = 64 << 10
