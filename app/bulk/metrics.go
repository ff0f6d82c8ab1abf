package bulk

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

func newDurations() *prometheus.HistogramVec {
	durations := meter.Histograms("async_job_duration_seconds", "Run time of jobs when they stopped running, by resulting state.", "result")
	for _, s := range []api.JobState{api.JobDone, api.JobPending, api.JobStopped, api.JobUndone} {
		durations.WithLabelValues(string(s))
	}
	return durations
}

// Metrics returns a collector for job counts and durations.
func (j *Jobs) Metrics() prometheus.Collector {
	return meter.NewScrape(j.runner.durations, meter.NewFuncCollector("async_jobs", "Number of jobs stored on this node.", func(report meter.ReportFunc) {
		n := map[api.JobState]int{}
		for _, job := range j.List() {
			n[job.State]++
		}
		for _, s := range []api.JobState{
			api.JobUploaded, api.JobWaiting, api.JobRunning, api.JobPending,
			api.JobStopped, api.JobDone, api.JobUndoing, api.JobUndone,
		} {
			report(float64(n[s]), string(s))
		}
	}, "state"))
}
