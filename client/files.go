package client

import (
	"context"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Files manages the attachments of records.
type Files struct{ c *Client }

// A FileInfo describes a file to upload.
type FileInfo struct {
	Name       string    `json:"name"`
	Size       int64     `json:"size"` // bytes
	ModifiedAt time.Time `json:"modified_at"`
}

// List returns a record's attachments, newest first.
func (f Files) List(ctx context.Context, entity, id string) ([]api.Attachment, error) {
	return getItems[api.Attachment](ctx, f.c, request{method: "GET", path: path(entity, id, "files")})
}

// Attach uploads a file and attaches it to a record. Calling it again within a day resumes an interrupted
// upload.
func (f Files) Attach(ctx context.Context, entity, id string, info FileInfo, content io.ReadSeeker) (out api.UploadStatus, err error) {
	c := f.c.withoutTimeout()
	if _, err = c.do(ctx, request{method: "POST", idempotent: true, path: path(entity, id, "files"), body: info}, &out); err != nil {
		return out, err
	}
	for !out.Done {
		prevOffset := out.Offset
		if _, err = content.Seek(out.Offset, io.SeekStart); err != nil {
			return out, err
		}
		upload := request{
			method: "PUT",
			path:   path("file", out.ID, "content"),
			query:  url.Values{"offset": {strconv.FormatInt(out.Offset, 10)}},
			body:   io.LimitReader(content, info.Size-out.Offset),
		}
		if _, err = c.do(ctx, upload, &out); err != nil {
			return out, err
		}
		if !out.Done && out.Offset == prevOffset {
			return out, &crm.Error{Code: crm.CodeInvalid, Op: "attach", Item: info.Name, Message: "the file became shorter while it was read; try again"}
		}
	}
	return out, nil
}

// Download copies the content of a file to w.
func (f Files) Download(ctx context.Context, file string, w io.Writer) error {
	resp, err := f.c.withoutTimeout().open(ctx, request{method: "GET", path: path("file", file, "content")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}
