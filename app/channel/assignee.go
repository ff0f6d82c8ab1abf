package channel

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// An Assignment finds a user to answer a new activity.
type Assignment struct {
	rd        *store.Reader
	now       time.Time
	customers []*crm.Record // the first one determines the territory
}

// NewAssignment returns the Assignment for an activity with these links. rd must be unscoped.
func NewAssignment(rd *store.Reader, links Values, now time.Time) (Assignment, error) {
	a := Assignment{rd: rd, now: now}
	for _, name := range []string{field.Case, field.Contact, field.Account, field.Lead} {
		r, err := rd.Record(rd.Schema().Entity(name).ID, links[name].Link())
		if err != nil {
			return a, err
		}
		if r != nil && !r.Deleted {
			a.customers = append(a.customers, r)
		}
	}
	return a, nil
}

// Reaches reports whether a user is active, may create activities, and works at a site that receives this one.
func (a Assignment) Reaches(id crm.RecordID) (bool, error) {
	theirs, err := a.readerOf(id)
	return theirs != nil, err
}

// readerOf returns nil if the activity does not reach the user.
func (a Assignment) readerOf(id crm.RecordID) (*store.Reader, error) {
	r, err := a.rd.Record(catalog.User, id)
	user := a.rd.Row(r)
	if err != nil || !work.IsActive(a.rd.Schema(), r) {
		return nil, err
	}
	if len(a.customers) > 0 {
		if ok, err := crm.SiteReceives(a.rd, user.Text(field.Site), a.customers[0].Territory); !ok {
			return nil, err
		}
	}
	theirs, err := a.rd.As(user.Text(field.Email), access.Read, a.now)
	if err != nil || theirs.PrecheckOps([]crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity}}) != nil {
		return nil, err
	}
	return theirs, nil
}

// fallbackRoles orders the users among whom Choose looks last. Users with other roles follow.
var fallbackRoles = []string{"manager", "sales", "service"}

// Choose returns the first user whom the activity reaches, among the preferred ones, the owners of its customer records,
// and all who can read the customer. Without a customer, the last group is the users of site. It returns nil if there is
// nobody. A successor takes the place of a deactivated user.
func (a Assignment) Choose(site string, preferred ...crm.RecordID) (*crm.Record, error) {
	for _, r := range a.customers {
		preferred = append(slices.Clip(preferred), a.rd.Row(r).Link(field.Owner))
	}
	for _, id := range preferred {
		user, err := work.Recipient(a.rd, id)
		if err != nil {
			return nil, err
		}
		if user == nil {
			continue
		}
		if ok, err := a.Reaches(user.ID); err != nil {
			return nil, err
		} else if ok {
			return user, nil
		}
	}
	var best *crm.Record
	for user, err := range a.rd.Scan(a.rd.Schema().EntityByID(catalog.User)) {
		if err != nil {
			return nil, err
		}
		if best != nil && a.rank(user) >= a.rank(best) {
			continue
		}
		if ok, err := a.canTakeOver(user, site); err != nil {
			return nil, err
		} else if ok {
			best = user
		}
	}
	return best, nil
}

func (a Assignment) rank(user *crm.Record) int {
	for i, role := range fallbackRoles {
		if slices.Contains(a.rd.Row(user).Value(field.Roles).Set(), role) {
			return i
		}
	}
	return len(fallbackRoles)
}

func (a Assignment) canTakeOver(user *crm.Record, site string) (bool, error) {
	theirs, err := a.readerOf(user.ID)
	switch {
	case theirs == nil:
		return false, err
	case len(a.customers) == 0:
		own := a.rd.Row(user).Text(field.Site)
		return own == "" || strings.EqualFold(own, site), nil
	}
	customer, err := theirs.Record(a.customers[0].Entity, a.customers[0].ID)
	return customer != nil, err
}
