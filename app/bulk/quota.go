package bulk

import (
	"fmt"
	"io"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// CodeQuota means that a user has too many open jobs, or that their files take too much space.
const CodeQuota crm.Code = "job_quota_exceeded"

// maxOpenJobs is the number of open jobs that one actor may have.
const maxOpenJobs = 50

// isOpen reports whether the job can still be started or resumed, and so keeps its upload or its plan.
func (e *jobEntry) isOpen() bool {
	return e.State != api.JobUndone && (e.State != api.JobDone || e.DryRun)
}

// A reservation counts a job toward its actor's quota while its files are being written, so that concurrent
// uploads cannot jointly exceed the quota.
type reservation struct {
	actor string
	bytes int64 // protected by table.mu
}

// usage returns an actor's number of open jobs, and the bytes of their uploads and failed rows. The actor "" stands
// for all. The caller must hold mu.
func (t *table) usage(actor string) (open int, bytes int64) {
	for r := range t.reservations {
		if actor == "" || r.actor == actor {
			open, bytes = open+1, bytes+r.bytes
		}
	}
	for _, entry := range t.entries {
		if actor != "" && entry.Actor != actor {
			continue
		}
		if bytes += entry.FailedRowsBytes; entry.isOpen() {
			open, bytes = open+1, bytes+entry.File.Bytes
		}
	}
	return open, bytes
}

const quotaAdvice = "remove jobs that you no longer need, in the import history or with `tradepost job remove`"

// checkOpenJobs returns a CodeQuota error if the actor may not create another job. The caller must hold mu.
func (t *table) checkOpenJobs(actor string) error {
	if open, _ := t.usage(""); t.cfg.MaxTotalJobs > 0 && open >= t.cfg.MaxTotalJobs {
		message := fmt.Sprintf("your organization has reached its quota of uploads, dry runs and unfinished jobs (%d); %s",
			t.cfg.MaxTotalJobs, quotaAdvice)
		return &crm.Error{Code: api.CodeOrgQuota, Item: "jobs", Message: message}
	}
	if open, _ := t.usage(actor); open < maxOpenJobs {
		return nil
	}
	message := fmt.Sprintf("you have %d uploads, dry runs and unfinished jobs, which is the limit; %s",
		maxOpenJobs, quotaAdvice)
	return &crm.Error{Code: CodeQuota, Item: actor, Message: message}
}

// checkStoredBytes returns a CodeQuota error if the actor's files exceed the quota. The caller must hold mu.
func (t *table) checkStoredBytes(actor string) error {
	if _, bytes := t.usage(""); t.cfg.MaxTotalBytes > 0 && bytes > t.cfg.MaxTotalBytes {
		message := fmt.Sprintf("your organization's uploads and failed rows exceed its quota of %d MiB; %s",
			t.cfg.MaxTotalBytes>>20, quotaAdvice)
		return &crm.Error{Code: api.CodeOrgQuota, Item: "storage", Message: message}
	}
	if _, bytes := t.usage(actor); bytes <= t.cfg.MaxActorBytes {
		return nil
	}
	message := fmt.Sprintf("your uploads and failed rows exceed the limit of %d MiB; %s",
		t.cfg.MaxActorBytes>>20, quotaAdvice)
	return &crm.Error{Code: CodeQuota, Item: actor, Message: message}
}

// A quotaReader charges the bytes of an upload to a reservation, and fails when they exceed the quota.
type quotaReader struct {
	io.Reader
	table       *table
	reservation *reservation
}

func (r quotaReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	r.reservation.bytes += int64(n)
	if err := r.table.checkStoredBytes(r.reservation.actor); err != nil {
		return 0, err
	}
	return n, err
}
