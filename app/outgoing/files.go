package outgoing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	fileWait     = 5 * time.Second // how long an attempt waits for attachments that a branch is uploading
	maxFileDelay = 5 * time.Minute // between such attempts, which do not count as failures
)

var errFilesPending = errors.New("an attachment is still uploading")

// filesOf returns the files that are attached to an email, and those that it includes.
func filesOf(rd *store.Reader, r *crm.Record) (files []*crm.Record, err error) {
	e := rd.Schema().EntityByID(catalog.File)
	for f, err := range crm.Referring(rd, e, e.Field(field.Entity).ID, e.Field(field.Record).ID, r.Ref()) {
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	for _, id := range app.IncludedFileIDs(rd.Row(r)) {
		f, err := records.EmailFile(rd, id)
		if f == nil {
			return nil, cmp.Or(err, app.Invalid("included_files", "a file of the original email was deleted; edit this email and send it again"))
		}
		files = append(files, f)
	}
	return files, nil
}

// loadedFiles are the files of an email, and the content of each.
type loadedFiles struct {
	files    []api.Attachment
	contents [][]byte
}

func loadFiles(ctx context.Context, c *app.Call, ids []blob.ID) (l loadedFiles, err error) {
	blobs := c.App.Env().Blobs
	waitCtx, cancel := context.WithTimeout(ctx, fileWait)
	defer cancel()
	for _, content := range ids {
		if !blobs.IsLocal(content) && blobs.Fetch(waitCtx, content) != nil {
			return l, cmp.Or(records.CheckNotMissing(ctx, c, content.Owner), errFilesPending)
		}
		f, err := records.FileContent(ctx, c, app.ByID{ID: content.Owner})
		if err != nil {
			return l, err
		}
		l.files = append(l.files, api.Attachment{ID: content.Owner.String(), Name: f.Name, Type: f.Type})
		l.contents = append(l.contents, f.Content)
	}
	return l, nil
}

// addTo returns m with the files, of which those that its HTML shows are inline.
func (l loadedFiles) addTo(m mail.Message) mail.Message {
	var shown map[string]bool
	m.HTML, shown = channel.LinkImages(m.HTML, l.files)
	for i, f := range l.files {
		part := mail.Attachment{Name: f.Name, Type: f.Type, Data: l.contents[i]}
		if shown[f.ID] {
			part.ContentID = channel.ContentID(f.ID)
		}
		m.Attachments = append(m.Attachments, part)
	}
	return m
}

// withoutDataURLs makes the images that are embedded in the HTML inline parts. Gmail does not show data URLs.
func withoutDataURLs(m mail.Message) mail.Message {
	if strings.Contains(m.HTML, "data:image/") {
		html, images := mailparse.ExtractImages([]byte(m.HTML), nil)
		m.HTML, m.Attachments = string(html), slices.Concat(m.Attachments, images)
	}
	return m
}
