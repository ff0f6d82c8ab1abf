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
	bytes int64 // protected by Jobs.mu
}

// usage returns an actor's number of open jobs, and the bytes of their uploads and failed rows. The actor "" stands
// for all. The caller must hold mu.
func (j *Jobs) usage(actor string) (open int, bytes int64) {
	for r := range j.reservations {
		if actor == "" || r.actor == actor {
			open, bytes = open+1, bytes+r.bytes
		}
	}
	for _, entry := range j.entries {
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
func (j *Jobs) checkOpenJobs(actor string) error {
	if open, _ := j.usage(""); j.cfg.MaxTotalJobs > 0 && open >= j.cfg.MaxTotalJobs {
		message := fmt.Sprintf("your organization has reached its quota of uploads, dry runs and unfinished jobs (%d); %s",
			j.cfg.MaxTotalJobs, quotaAdvice)
		return &crm.Error{Code: api.CodeOrgQuota, Item: "jobs", Message: message}
	}
	if open, _ := j.usage(actor); open < maxOpenJobs {
		return nil
	}
	message := fmt.Sprintf("you have %d uploads, dry runs and unfinished jobs, which is the limit; %s",
		maxOpenJobs, quotaAdvice)
	return &crm.Error{Code: CodeQuota, Item: actor, Message: message}
}

// checkStoredBytes returns a CodeQuota error if the actor's files exceed the quota. The caller must hold mu.
func (j *Jobs) checkStoredBytes(actor string) error {
	if _, bytes := j.usage(""); j.cfg.MaxTotalBytes > 0 && bytes > j.cfg.MaxTotalBytes {
		message := fmt.Sprintf("your organization's uploads and failed rows exceed its quota of %d MiB; %s",
			j.cfg.MaxTotalBytes>>20, quotaAdvice)
		return &crm.Error{Code: api.CodeOrgQuota, Item: "storage", Message: message}
	}
	if _, bytes := j.usage(actor); bytes <= j.cfg.MaxActorBytes {
		return nil
	}
	message := fmt.Sprintf("your uploads and failed rows exceed the limit of %d MiB; %s",
		j.cfg.MaxActorBytes>>20, quotaAdvice)
	return &crm.Error{Code: CodeQuota, Item: actor, Message: message}
}

// A quotaReader charges the bytes of an upload to a reservation, and fails when they exceed the quota.
type quotaReader struct {
	io.Reader
	jobs        *Jobs
	reservation *reservation
}

func (r quotaReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.jobs.mu.Lock()
	defer r.jobs.mu.Unlock()
	r.reservation.bytes += int64(n)
	if err := r.jobs.checkStoredBytes(r.reservation.actor); err != nil {
		return 0, err
	}
	return n, err
}
