package outgoing

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// answersPerDay limits the emails that one sender's messages can make a workflow send to one address. It ends a loop with a
// program that ignores RFC 3834.
const answersPerDay = 10

const noteLoop = "It was not sent, to prevent a mail loop. Check the conversation, and send it again if it is needed."

// subaddress matches the part of an address in which a help desk puts its ticket number.
var subaddress = regexp.MustCompile(`\+[^@ ]*@`)

// checkLoop reports whether a workflow's email may continue a mail loop. key is the value of the field loop_key by which
// the email is counted, or empty if no received email can have caused it.
func checkLoop(rd *store.Reader, m Email, to string, now time.Time) (key crm.Value, loops bool, err error) {
	if m.Workflow == "" {
		return key, false, nil
	}
	cause, err := lastReceived(rd, m.About)
	if cause.Record == nil || err != nil {
		return key, false, err
	}
	parties, automatic := to, cause.Text(field.Automatic)
	switch sender := cause.Text(field.Sender); {
	case automatic == "bounce":
	case !strings.EqualFold(sender, to): // the recipient may answer from another address
		if user, err := channel.FindByEmail(rd, catalog.User, to); user != nil && automatic != "auto_reply" || err != nil {
			return key, false, err
		}
		parties += " " + sender + " " + cause.Text(field.ReplyTo) // a form has one sender for all who use it
	case automatic == "auto_reply" && cause.Record == m.About:
		return key, true, nil
	}
	parties = subaddress.ReplaceAllString(strings.ToLower(parties), "@")
	key = crm.TextValue(crm.RecordID{}.Derive(fmt.Sprintln(m.Workflow, parties, now.UTC().Format(time.DateOnly))).String())
	count := 0
	for _, err := range rd.Having(cause.Entity, cause.Entity.Field(field.LoopKey), key) {
		if count++; count == answersPerDay || err != nil {
			return key, true, err
		}
	}
	return key, false, nil
}

// lastReceived returns r if it is a received email, or the latest one of a case. Otherwise the row is empty.
func lastReceived(rd *store.Reader, r *crm.Record) (last crm.Row, err error) {
	isReceived := func(r *crm.Record) bool { return channel.IsEmail(rd, r) && rd.Row(r).Text(field.Direction) == "in" }
	if isReceived(r) {
		return rd.Row(r), nil
	} else if r.Entity != catalog.Case {
		return last, nil
	}
	e := rd.Schema().EntityByID(catalog.Activity)
	for email, err := range rd.Having(e, e.Field(field.Case), crm.LinkValue(r.ID)) {
		if err != nil {
			return last, err
		}
		if isReceived(email) && email.Value(crm.FieldCreatedAt).Int() >= last.Value(field.CreatedAt).Int() {
			last = e.Row(email)
		}
	}
	return last, nil
}
