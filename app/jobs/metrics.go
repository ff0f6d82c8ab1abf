package jobs

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

func newDurations() *prometheus.HistogramVec {
	took := meter.Histograms("async_job_duration_seconds", "How long jobs had run when they came to rest, by their state then.", "result")
	for _, s := range []api.JobState{api.JobDone, api.JobPending, api.JobStopped, api.JobUndone} {
		took.WithLabelValues(string(s))
	}
	return took
}

// Metrics returns the collector of how many jobs there are and how long they take.
func (j *Jobs) Metrics() prometheus.Collector {
	return meter.NewScrape(j.took, meter.Reading("async_jobs", "Jobs that this node keeps.", func(report meter.Report) {
		n := map[api.JobState]int{}
		for _, job := range j.List() {
			n[job.State]++
		}
		for _, s := range []api.JobState{api.JobUploaded, api.JobWaiting, api.JobRunning, api.JobPending, api.JobStopped, api.JobDone, api.JobUndoing, api.JobUndone} {
			report(float64(n[s]), string(s))
		}
	}, "state"))
}
