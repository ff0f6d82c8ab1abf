package email

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// content is the formatted text of an email, with its own files and those that it includes.
type content struct {
	html                string // not safe to display; "" for plain text
	attachments, images []api.Attachment
}

func contentOf(rd *app.Reader, r *crm.Record) (content, error) {
	own, err := records.ListFiles(rd, app.Ref{Entity: "activity", ID: r.ID})
	if err != nil {
		return content{}, err
	}
	included, err := records.EmailFiles(rd, app.IncludedFileIDs(rd.Row(r)))
	slices.Reverse(own.Items)
	slices.Reverse(included)
	files := append(own.Items, included...)
	html, shown := channel.LinkImages(rd.Row(r).Text(field.HTML), files)
	c := content{html: html, attachments: []api.Attachment{}}
	for _, f := range files {
		if shown[f.ID] {
			c.images = append(c.images, f)
		} else {
			c.attachments = append(c.attachments, f)
		}
	}
	return c, err
}

// includeFiles makes the email with the values v include attachments, and the images of other emails that its HTML shows.
// It skips own, the files that are attached to the email itself.
func includeFiles(rd *app.Reader, v channel.Values, attachments, own []api.Attachment) error {
	html := v[field.HTML].Str()
	images, err := records.EmailFiles(rd, channel.FileIDs(mailhtml.ContentIDs(html)))
	_, shown := channel.LinkImages(html, images)
	images = slices.DeleteFunc(images, func(f api.Attachment) bool { return !shown[f.ID] })
	var ids []string
	for _, f := range slices.Concat(attachments, images) {
		if !slices.Contains(ids, f.ID) && !hasFile(own, f.ID) {
			ids = append(ids, f.ID)
		}
	}
	if len(ids) > channel.MaxIncludedFiles {
		return app.Invalid("omit_files", "an email can include at most %d files of other emails; leave some out", channel.MaxIncludedFiles)
	}
	v[field.IncludedFiles] = crm.TextValue(strings.Join(ids, " "))
	return err
}

func hasFile(files []api.Attachment, id string) bool {
	return slices.ContainsFunc(files, func(f api.Attachment) bool { return f.ID == id })
}

// correctFiles updates the files of the email r for its new values v. It deletes the images that the text no longer
// shows, which would otherwise go out as attachments.
func correctFiles(rd *app.Reader, req *crm.Request, r *crm.Record, v channel.Values) error {
	was, err := contentOf(rd, r)
	if err != nil {
		return err
	}
	own, err := records.ListFiles(rd, app.Ref{Entity: "activity", ID: r.ID})
	if err != nil {
		return err
	}
	_, shown := channel.LinkImages(v[field.HTML].Str(), was.images)
	for _, f := range was.images {
		if !shown[f.ID] && hasFile(own.Items, f.ID) {
			_, file, err := findRecord(rd.Reader, "file", f.ID)
			if err != nil {
				return err
			}
			queue.Delete(rd.Reader, req, file)
		}
	}
	return includeFiles(rd, v, was.attachments, own.Items)
}
