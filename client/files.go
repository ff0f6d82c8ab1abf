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

// A FileHead is what is known of a file before its bytes are there.
type FileHead struct {
	Name       string    `json:"name"`
	Size       int64     `json:"size"` // bytes
	ModifiedAt time.Time `json:"modified_at"`
}

// Files returns the files of a record, the last one first.
func (c *Client) Files(ctx context.Context, entity, id string) ([]api.FileText, error) {
	return items[api.FileText](ctx, c, request{method: "GET", path: path(entity, id, "files")})
}

// Attach gives a record a file. Who calls it again after a break goes on where that was, for a day.
func (c *Client) Attach(ctx context.Context, entity, id string, head FileHead, content io.ReadSeeker) (out api.Stored, err error) {
	c = c.patient()
	if _, err = c.do(ctx, request{method: "POST", idempotent: true, path: path(entity, id, "files"), body: head}, &out); err != nil {
		return out, err
	}
	for !out.Done {
		before := out.At
		if _, err = content.Seek(out.At, io.SeekStart); err != nil {
			return out, err
		}
		if _, err = c.do(ctx, request{method: "PUT", path: path("file", out.ID, "content"), query: url.Values{"at": {strconv.FormatInt(out.At, 10)}}, body: io.LimitReader(content, head.Size-out.At)}, &out); err != nil {
			return out, err
		}
		if !out.Done && out.At <= before {
			return out, &crm.Error{Code: crm.CodeInvalid, Op: "attach", Item: head.Name, Message: "the file became shorter while it was read; try again"}
		}
	}
	return out, nil
}

// Download copies the content of a file.
func (c *Client) Download(ctx context.Context, file string, w io.Writer) error {
	resp, err := c.patient().open(ctx, request{method: "GET", path: path("file", file, "content")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}
