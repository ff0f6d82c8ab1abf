package support

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// maxUpload limits a customer's file, in bytes.
const maxUpload = 10 << 20

// uploadTypes are the extensions that customers may upload. Staff open the files, and the extension chooses the program.
var uploadTypes = strings.Fields(".png .jpg .jpeg .gif .webp .heic .pdf .txt .log .csv .docx .xlsx .pptx .odt .ods .zip .mp4 .mov")

// An Uploader stores the files of customers.
type Uploader struct{ Files records.Files }

// UploadInput is the input of Upload.
type UploadInput struct {
	app.ByID
	Name string    `query:"name" required:"true" doc:"Name of the file: an image, a video, a document or a ZIP archive of at most 10 MiB"`
	Body io.Reader `contentType:"application/octet-stream"`
}

// Upload adds a file to a case of the calling customer. Repeating it changes nothing. The error has crm.CodeInvalid for
// a type that is not allowed, and crm.CodeTooLarge or app.CodeFileQuota for a limit.
func (u Uploader) Upload(ctx context.Context, c *app.Call, in UploadInput) (out api.PortalFile, err error) {
	supportCase, err := app.Query(ctx, c, func(rd *app.Reader) (*crm.Record, error) {
		_, r, err := app.LiveRecord(rd.Reader, "case", in.ID)
		return r, err
	})
	if err != nil {
		return out, err
	}
	isUnsafe := func(r rune) bool { return r == '/' || r == '\\' || unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
	if !slices.Contains(uploadTypes, strings.ToLower(path.Ext(in.Name))) || strings.ContainsFunc(in.Name, isUnsafe) {
		return out, app.Invalid("name", "this file cannot be attached; give a plain name that ends in one of %s", strings.Join(uploadTypes, " "))
	}
	content, err := io.ReadAll(io.LimitReader(in.Body, maxUpload+1))
	switch {
	case err != nil:
		return out, app.Invalid("body", "the upload was interrupted; send the file again")
	case len(content) == 0:
		return out, app.Invalid("size", "the file must not be empty")
	case len(content) > maxUpload:
		message := fmt.Sprintf("the file is larger than %d MiB; send a smaller one", maxUpload>>20)
		return out, &crm.Error{Code: crm.CodeTooLarge, Item: "file", Message: message}
	}
	id := supportCase.ID.Derive(fmt.Sprintf("upload %s %q %x", c.Actor, in.Name, sha256.Sum256(content)))
	err = c.Read(ctx, func(rd *app.Reader) error {
		for { // staff may have deleted an earlier copy
			if old, err := rd.Record(catalog.File, id); old == nil || !old.Deleted {
				return err
			}
			id = id.Derive("again")
		}
	})
	if err == nil {
		err = u.Files.Put(ctx, c, app.Ref{Entity: "case", ID: supportCase.ID}, records.NewFile{ID: id, Name: in.Name, Content: content})
	}
	return api.PortalFile{ID: c.Disclose("file", id), Name: in.Name, Size: int64(len(content))}, err
}

// FileInput is the input of OpenFile.
type FileInput struct {
	app.ByID
	File string `query:"file" required:"true" doc:"ID of a file in the conversation"`
}

// OpenFile is like [records.OpenFile] for the files that [Conversation] lists. Any other is not found.
func OpenFile(ctx context.Context, c *app.Call, in FileInput) (records.Download, error) {
	entries, err := app.Query(ctx, c, func(rd *app.Reader) ([]entry, error) { return entriesOf(rd, in.ID) })
	if err != nil {
		return records.Download{}, err
	}
	for _, e := range entries {
		for _, f := range e.files {
			if f.Record.ID.String() == in.File {
				return records.OpenContent(ctx, c, f)
			}
		}
	}
	return records.Download{}, &crm.Error{Code: crm.CodeNotFound, Item: "file", Message: "no record " + app.Truncate(in.File)}
}
