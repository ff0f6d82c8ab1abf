package document

import (
	"context"
	"maps"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An entry is a letter or fax to put on the timeline.
type entry struct {
	id                  crm.RecordID // of the activity
	kind, subject, body string
	to                  recipient
	pages               []*page
	source              string         // the entity of the sales document on the pages, if any
	values              channel.Values // further fields of the activity
	hasMoreEdits        bool           // another edit of the request follows
}

// requestID returns an ID from which to derive the IDs of a request's activities. It is the same for every attempt
// with the same idempotency key, so a retry finds the activities that exist.
func requestID(ctx context.Context, c *app.Call) (crm.RecordID, error) {
	key := c.RequestKey()
	if key == nil {
		return c.App.NewID(), nil
	}
	_, err := c.Replay(ctx)
	return crm.RecordID(key.ID).Derive(string(key.Fingerprint[:])), err
}

// create is an app.Filler that creates the activity.
func (e entry) create(rd *app.Reader, ed *app.Edit) error {
	v := channel.Values{
		field.Kind:      crm.ChoiceValue(e.kind),
		field.Direction: crm.ChoiceValue("out"),
		field.At:        crm.InstantValue(rd.App.Now()),
		field.Done:      crm.BoolValue(true),
		field.Subject:   crm.TextValue(channel.Clip(e.subject, 255)),
		field.Body:      crm.TextValue(channel.Clip(e.body, 16<<10)),
		field.Pages:     crm.IntegerValue(int64(len(e.pages))),
	}
	maps.Copy(v, e.values)
	for _, rec := range []*crm.Record{e.to.addressee.Record, e.to.about.Record} {
		if rec == nil {
			continue
		}
		links, err := channel.Links(rd.Reader, rec)
		if err != nil {
			return err
		}
		maps.Copy(v, links)
	}
	ed.Intent, ed.Ops, ed.Result.HasMoreEdits = e.kind+".create", []crm.Op{v.Create(rd.Reader, catalog.Activity, e.id)}, e.hasMoreEdits
	return nil
}

func commit(ctx context.Context, c *app.Call, fill app.Filler) error {
	ed, err := c.Plan(ctx, fill)
	if err == nil && len(ed.Ops) > 0 {
		_, err = c.Commit(ctx, ed.Request)
	}
	return err
}

// progress reports whether an earlier attempt has created the activity, and whether nothing is left to do for it.
func (e entry) progress(ctx context.Context, c *app.Call) (created, done bool, err error) {
	err = c.Read(ctx, func(rd *app.Reader) error {
		activity, err := rd.Record(catalog.Activity, e.id)
		if created, done = activity != nil, activity != nil && activity.Deleted; !created || done {
			return err
		}
		files, err := records.ListFiles(rd, app.Ref{Entity: "activity", ID: e.id})
		done = len(files.Items) > 0
		return err
	})
	return created, done, err
}

// check returns the error that creating the activity would have now, such as a missing permission or a violated rule.
func (e entry) check(ctx context.Context, c *app.Call) error {
	if created, _, err := e.progress(ctx, c); created || err != nil {
		return err
	}
	dec, err := c.Try(ctx, e.create)
	if err != nil {
		return err
	}
	return app.RejectionError(e.kind+".create", &dec.Outcome)
}

// log creates the activity and attaches its PDF, except for what an earlier attempt has done.
func (r Renderer) log(ctx context.Context, c *app.Call, e entry) error {
	created, done, err := e.progress(ctx, c)
	if done || err != nil {
		return err
	}
	c.AddCost(costPerFile)
	file, err := r.file(e.subject, e.pages)
	if err == nil && !created {
		err = commit(ctx, c, e.create)
	}
	if err != nil {
		return err
	}
	files := records.Files{DetectType: func([]byte) string { return MediaType }}
	return files.Put(ctx, c, app.Ref{Entity: "activity", ID: e.id},
		records.NewFile{ID: e.id.Derive("document"), Name: file.Name, Content: file.Content, Source: e.source})
}
