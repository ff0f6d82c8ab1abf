package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
)

// BackupSchedule returns the status of a master's scheduled backups. The error has code not_found if it
// has no schedule.
func (c *Client) BackupSchedule(ctx context.Context) (out backupset.Schedule, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("backup", "schedule")}, &out)
	return out, err
}

// RunBackup starts a backup at a master and waits for it to finish. c.HTTP should have no timeout.
func (c *Client) RunBackup(ctx context.Context) (out backupset.Result, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("backup", "run"), body: struct{}{}}, &out)
	return out, err
}
