package client

import (
	"context"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
)

// Backup streams a backup of the master's data to w. c.HTTP must have no timeout. After an error, the data
// written so far is not a valid backup.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	resp, err := c.open(ctx, request{method: "GET", path: path("backup")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := &readErrorRecorder{r: resp.Body}
	if _, err = io.Copy(w, body); err == nil || body.err == nil {
		return err // nil, or an error from w
	}
	const message = "the master aborted the transfer and the backup was not announced; check its log and try again"
	return &crm.Error{Code: crm.CodeUnavailable, Op: "receive backup", Item: c.BaseURL, Message: message, Err: err}
}

// readErrorRecorder records a read error, to distinguish it from a write error.
type readErrorRecorder struct {
	r   io.Reader
	err error
}

func (rec *readErrorRecorder) Read(b []byte) (int, error) {
	n, err := rec.r.Read(b)
	if err != nil && err != io.EOF {
		rec.err = err
	}
	return n, err
}

// AnnounceBackup tells the cluster that the backup described by trailer is safely stored.
func (c *Client) AnnounceBackup(ctx context.Context, trailer any) error {
	_, err := c.do(ctx, request{method: "POST", path: path("backup"), body: trailer}, nil)
	return err
}
