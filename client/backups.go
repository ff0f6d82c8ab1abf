package client

import (
	"context"
	"io"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// Backups takes backups at a master.
type Backups struct{ c *Client }

// Download streams a backup of the master's data to w. [Client.HTTP] must have no timeout. After an error, the data
// written so far is not a valid backup.
func (b Backups) Download(ctx context.Context, w io.Writer) error {
	resp, err := b.c.open(ctx, request{method: "GET", path: path("backup")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := &readErrorRecorder{r: resp.Body}
	if _, err = io.Copy(w, body); err == nil || body.err == nil {
		return err // nil, or an error from w
	}
	const message = "the master aborted the transfer and the backup was not announced; check its log and try again"
	return &crm.Error{Code: crm.CodeUnavailable, Op: "receive backup", Item: b.c.BaseURL, Message: message, Err: err}
}

// Announce tells the cluster that the backup described by trailer is safely stored.
func (b Backups) Announce(ctx context.Context, trailer any) error {
	_, err := b.c.do(ctx, request{method: "POST", path: path("backup"), body: trailer}, nil)
	return err
}

// Schedule returns the status of a master's scheduled backups. The error has code not_found if it
// has no schedule.
func (b Backups) Schedule(ctx context.Context) (backupset.Schedule, error) {
	return fetch[backupset.Schedule](ctx, b.c, request{method: "GET", path: path("backup", "schedule")})
}

// Run starts a backup at a master and waits for it to finish. [Client.HTTP] should have no timeout.
func (b Backups) Run(ctx context.Context) (backupset.Result, error) {
	return fetch[backupset.Result](ctx, b.c, request{method: "POST", path: path("backup", "run"), body: struct{}{}})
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
