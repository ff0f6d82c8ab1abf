package httpapi

import (
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// tagVIP marks records of which the owner is told who opens them.
const tagVIP = "vip"

const codeVIP crm.Code = "vip_opened"

// maxVisits bounds what visits remembers.
const maxVisits = 10_000

// Visits are who has opened which record of the kind in this hour, so that its owner is told once.
type visits struct {
	mu   sync.Mutex // protects the rest
	hour int64
	seen map[visit]bool
}

type visit struct {
	actor  string
	record crm.RecordID
}

// first reports whether it is the actor's first visit to the record in the hour.
func (v *visits) first(actor string, record crm.RecordID, hour int64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.hour != hour || len(v.seen) >= maxVisits {
		v.hour, v.seen = hour, map[visit]bool{}
	}
	known := v.seen[visit{actor, record}]
	v.seen[visit{actor, record}] = true
	return !known
}

// opened tells the owner of a record with the tag vip that somebody else has opened it.
func (s *Server) opened(rd *store.Reader, actor string, e *crm.Entity, rec *crm.Record) error {
	tags, owner := e.Field("tags"), e.Field("owner")
	if tags == nil || owner == nil || !access.Asks(actor) || !slices.ContainsFunc(rec.Value(tags.ID).Set(), func(tag string) bool { return crm.FoldText(tag) == tagVIP }) {
		return nil
	}
	users := rd.Schema().Entity(owner.Target)
	if users == nil || users.Field("email") == nil || rec.Value(owner.ID).IsNull() {
		return nil
	}
	user, err := rd.Record(users.ID, rec.Value(owner.ID).Link())
	if user == nil || err != nil {
		return err
	}
	to := user.Value(users.Field("email").ID).Str()
	if crm.FoldText(to) != crm.FoldText(actor) && s.guard.visits.first(actor, rec.ID, s.now().Unix()/3600) {
		s.guard.tell(crm.KindNotice, to, e.Name, rec.ID, codeVIP, actor+" has opened "+e.TitleOf(rec)+", which is yours and marked "+tagVIP)
	}
	return nil
}
