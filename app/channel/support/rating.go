package support

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// RatingPath is followed by a token in the URL of a rating link.
const RatingPath = "/forms/rate/"

const ratingLifetime = 90 * 24 * time.Hour

var errBadLink = &crm.Error{
	Code: crm.CodeNotFound, Item: "token", Message: "the rating link is incomplete or has expired; reply to the email instead",
}

// Links returns the secret links that emails may contain.
func Links() outgoing.SecretLinks { return outgoing.SecretLinks{template.RatingLink: ratingLink} }

func claimID(email crm.RecordID, address string) crm.RecordID {
	return email.Derive("rating " + address)
}

func ratingLink(a *app.App, rd *store.Reader, req *crm.Request, email *crm.Record, to []string) (string, error) {
	if user, err := channel.FindByEmail(rd, catalog.User, to[0]); err != nil {
		return "", err
	} else if user != nil || len(to) > 1 {
		return "", app.Invalid("to", "a rating link is personal; send it to one customer, without copies")
	}
	c, err := outgoing.LoadClaim(rd, claimID(email.ID, to[0]))
	if c.Holder.IsZero() && err == nil { // the link of an earlier transmission must stay valid
		err = c.Take(rd, req, email.ID, a.Env().Rand)
	}
	return RatingPath + c.Token(to[0]), err
}

// A Rating is the answer to one request for feedback.
type Rating struct {
	Score    int // 1 to 5; 0: not rated yet
	Comment  string
	Language string // of the recipient; may be empty
	Case     string // the number of the rated case; may be empty
}

// A request is an email with a rating link.
type request struct {
	email, person, feedback crm.Row
	address                 string
}

func (r request) feedbackID() crm.RecordID { return r.email.Record.ID.Derive("feedback") }

func isGone(r *crm.Record) bool { return r != nil && (r.Deleted || r.Erased()) }

func findRequest(rd *store.Reader, token string, now time.Time) (r request, err error) {
	claim, address, err := outgoing.ParseToken(rd, token)
	if err != nil || claim.ID != claimID(claim.Holder, address) {
		return r, cmp.Or(err, error(errBadLink))
	}
	email, err := rd.Record(catalog.Activity, claim.Holder)
	if email == nil || isGone(email) || now.Sub(rd.Row(email).Value(field.At).Time()) > ratingLifetime {
		return r, cmp.Or(err, error(errBadLink))
	}
	r.email, r.address = rd.Row(email), address
	if r.person, err = template.Addressee(rd, r.email); err != nil {
		return r, err
	}
	feedback, err := rd.Record(catalog.Feedback, r.feedbackID())
	if r.feedback = rd.Row(feedback); isGone(feedback) {
		return r, errBadLink
	}
	return r, err
}

func ratingCall(a *app.App) *app.Call {
	return &app.Call{App: a, Caller: app.Caller{Actor: "rating", Channel: app.WebForm}, Consistency: app.Local}
}

// OpenRating returns the current rating of a link, and changes nothing. The error has crm.CodeNotFound unless this node is a
// master and the token is valid.
func OpenRating(ctx context.Context, a *app.App, token string) (out Rating, err error) {
	err = queue.Read(ctx, ratingCall(a), func(rd *store.Reader) error {
		r, err := findRequest(rd, token, a.Now())
		if err != nil {
			return err
		}
		out = Rating{Score: int(r.feedback.Value(field.Score).Int()), Language: r.person.Text(field.Locale)}
		if c := r.feedback.Cell(field.Comment); c != nil && c.Stamp.Actor == ratingCall(a).Actor { // not a user's remark
			out.Comment = c.Value.Str()
		}
		supportCase, err := template.Linked(rd, r.email, field.Case)
		out.Case = supportCase.Text(field.Number)
		return err
	})
	return out, err
}

// Rate stores or changes the rating of a link. An empty comment keeps the stored one. The errors are those of [OpenRating]
// and of app.App.Write.
func Rate(ctx context.Context, a *app.App, token string, score int, comment string) error {
	return queue.EditCurrent(ctx, ratingCall(a), "feedback.rate", func(rd *store.Reader, req *crm.Request) error {
		r, err := findRequest(rd, token, a.Now())
		if err != nil {
			return err
		}
		v := channel.Values{field.Score: crm.IntegerValue(int64(score)), field.GivenAt: crm.InstantValue(a.Now())}
		if text := strings.TrimSpace(strings.ReplaceAll(comment, "\r\n", "\n")); text != "" {
			v[field.Comment] = crm.TextValue(text)
		}
		if r.feedback.Exists() {
			req.Ops = append(req.Ops, v.Patch(rd, r.feedback.Record))
			return nil
		}
		links, err := channel.Links(rd, r.email.Record)
		v[field.Account], v[field.Case], v[field.Order] = links[field.Account], links[field.Case], links[field.Order]
		if r.person.HasEmail(r.address) {
			v[field.Contact] = links[field.Contact]
		}
		req.Ops = append(req.Ops, v.Create(rd, catalog.Feedback, r.feedbackID()))
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: catalog.Feedback, Record: r.feedbackID()})
		return err
	})
}
