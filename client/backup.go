package client

import (
	"context"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
)

// Backup writes a backup file of the master's data to w. The client must have no
// time limit. What was written before an error is no backup.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	resp, err := c.open(ctx, request{method: "GET", path: path("backup")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	from := &tellReads{r: resp.Body}
	if _, err = io.Copy(w, from); err == nil || from.err == nil {
		return err // w's own
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "receive backup", Item: c.BaseURL, Message: "the master broke off; its log says why. Nothing was announced: try again", Err: err}
}

// tellReads remembers that reading failed.
type tellReads struct {
	r   io.Reader
	err error
}

func (t *tellReads) Read(b []byte) (int, error) {
	n, err := t.r.Read(b)
	if err != nil && err != io.EOF {
		t.err = err
	}
	return n, err
}

// AnnounceBackup tells the cluster that the file which the trailer describes is
// safe.
func (c *Client) AnnounceBackup(ctx context.Context, trailer any) error {
	_, err := c.do(ctx, request{method: "POST", path: path("backup"), body: trailer}, nil)
	return err
}
