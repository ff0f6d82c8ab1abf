package outgoing

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An Original is what the recipient of an email gets, if its activity leaves out values that its readers may not see. Only
// the masters store it, and only while the activity is unsent and unchanged. See also [EraseOriginals].
type Original struct{ To, Subject, Text, HTML string }

// originalLifetime is how long an Original is kept for an email that a user could send again.
const originalLifetime = 14 * 24 * time.Hour

func originalID(activity crm.RecordID) crm.RecordID { return activity.Derive("original") }

// digestOf covers the values of an activity that an Original replaces.
func digestOf(rd *store.Reader, activity *crm.Record) crm.Value {
	h := sha256.New()
	for _, name := range []string{field.Recipients, field.Copies, field.BlindCopies, field.Subject, field.Body} {
		fmt.Fprintf(h, "%q", strings.Fields(norm.NFC.String(rd.Row(activity).Text(name))))
	}
	return crm.TextValue(hex.EncodeToString(h.Sum(nil)))
}

func (o *Original) createOp(rd *store.Reader, activity crm.Op) crm.Op {
	return queue.Values{
		crm.OriginalActivity: crm.TextValue(activity.Record.String()),
		crm.OriginalDigest:   digestOf(rd, activity.Draft()),
		crm.OriginalContent:  crm.TextValue(string(queue.JSON(o))),
	}.Op(crm.OpCreate, crm.EntityEmailOriginal, originalID(activity.Record))
}

// originalOf returns nil if the activity never had an Original.
func originalOf(rd *store.Reader, activity *crm.Record) (o *Original, err error) {
	r, err := rd.Record(crm.EntityEmailOriginal, originalID(activity.ID))
	if r == nil {
		return nil, err
	}
	if r.Deleted || !r.Value(crm.OriginalDigest).Equal(digestOf(rd, activity)) {
		return nil, app.Invalid("body", "the hidden values of this email are no longer stored; write a new one")
	}
	err = json.Unmarshal([]byte(r.Value(crm.OriginalContent).Str()), &o)
	return o, err
}

// removeUnusedOriginals adds ops to req that remove a batch of the originals that can no longer be sent.
func removeUnusedOriginals(rd *store.Reader, req *crm.Request, now time.Time) error {
	if n, err := rd.Count(crm.EntityEmailOriginal); n == 0 {
		return err
	}
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityEmailOriginal)) {
		if err != nil || len(req.Ops) >= 200 {
			return err
		}
		id, _ := crm.ParseRecordID(r.Value(crm.OriginalActivity).Str()) // createOp formatted it
		activity, err := rd.Record(catalog.Activity, id)
		if err != nil {
			return err
		}
		needed := false
		switch rd.Row(activity).Text(field.Delivery) {
		case catalog.DeliveryQueued:
			needed = true
		case catalog.DeliveryDraft, catalog.DeliveryFailed, catalog.DeliveryUnknown:
			needed = now.Sub(r.Stamp.HLC.Time()) < originalLifetime
		}
		if !needed || activity.Deleted || !r.Value(crm.OriginalDigest).Equal(digestOf(rd, activity)) {
			removeOriginal(rd, req, r)
		}
	}
	return nil
}

func removeOriginal(rd *store.Reader, req *crm.Request, r *crm.Record) {
	empty := queue.Values{crm.OriginalDigest: {}, crm.OriginalContent: {}}.Op(crm.OpPatch, r.Entity, r.ID)
	empty.BaseVersion = rd.Version(r)
	req.Ops = append(req.Ops, empty) // a deleted record keeps its values
	queue.Delete(rd, req, r)
}

// EraseOriginals returns the edits that remove the originals that mention a person, whose emails then fail. The search of
// an erasure does not find their activities if those hide the mention.
func EraseOriginals(rd *store.Reader, mentions func(text string) bool) (edits []crm.Request, err error) {
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityEmailOriginal)) {
		if err != nil {
			return nil, err
		}
		var o Original
		damaged := json.Unmarshal([]byte(r.Value(crm.OriginalContent).Str()), &o) != nil
		if damaged || mentions(strings.Join([]string{o.To, o.Subject, o.Text, html.UnescapeString(o.HTML)}, "\n")) {
			req := crm.Request{Intent: "email.deliver"}
			removeOriginal(rd, &req, r)
			edits = append(edits, req)
		}
	}
	return edits, nil
}
