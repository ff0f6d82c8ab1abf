package crm

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/field"
)

// CurrentEmail returns the present address of the user who used to have the given one. It returns address itself if a
// user has it now, or unless exactly one user had it. It is for stored references, and never for authentication.
func CurrentEmail(v View, address string) (string, error) {
	e := v.Schema().Entity("user")
	if e == nil || e.Field(field.Email) == nil || e.Field(field.FormerEmails) == nil || !strings.Contains(address, "@") {
		return address, nil
	}
	email, former, folded := e.Field(field.Email), e.Field(field.FormerEmails), FoldCase(address)
	if _, ok, err := v.Lookup(e, email, EmailValue(address)); ok || err != nil {
		return address, err
	}
	var found []string
	for user, err := range v.Having(e, former, ChoicesValue(folded)) {
		if err != nil {
			return address, err
		}
		if slices.Contains(user.Value(former.ID).Set(), folded) { // the index ignores accents
			found = append(found, user.Value(email.ID).Str())
		}
	}
	if len(found) != 1 {
		return address, nil
	}
	return found[0], nil
}

// FormerEmailsWith returns a user's former addresses with old added. ok is false if old is the present address, or if
// the list is full, which must not prevent a change of address.
func FormerEmailsWith(e *Entity, user *Record, old string) (_ Input, ok bool) {
	former := e.Field(field.FormerEmails)
	if former == nil || FoldCase(old) == FoldCase(e.Row(user).Text(field.Email)) {
		return Input{}, false
	}
	addresses := ChoicesValue(append([]string{FoldCase(old)}, user.Value(former.ID).Set()...)...)
	return Input{Field: former.ID, Value: addresses}, former.Check(addresses) == nil
}
