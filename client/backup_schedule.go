package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

// BackupSchedule asks a master how its backups go. The error is of code not_found if it makes none.
func (c *Client) BackupSchedule(ctx context.Context) (out backupset.Schedule, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("backup", "schedule")}, &out)
	return out, err
}

// RunBackup has a master make a backup now, and waits for it. The client should have no time limit.
func (c *Client) RunBackup(ctx context.Context) (out backupset.Result, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("backup", "run"), body: struct{}{}}, &out)
	return out, err
}
