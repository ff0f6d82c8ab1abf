package host

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/server"
)

type metrics struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	opens    prometheus.Histogram
}

// newMetrics returns the host's metrics. A scrape opens no organization.
func newMetrics(h *Host) *metrics {
	m := &metrics{registry: prometheus.NewRegistry(),
		requests: meter.Counters("org_requests_total", "HTTP requests to an organization, by result: served, rate_limited or refused.", "org", "result"),
		opens:    meter.Histogram("org_open_duration_seconds", "Time to open an organization.")}
	m.registry.MustRegister(m.requests, m.opens)
	m.registry.MustRegister(server.ProcessMetrics(h.settings.Dir)...)
	const expiryHelp = "When the first of the host's web certificates expires, in Unix time."
	m.registry.MustRegister(meter.NewFuncCollector("cert_expiry_timestamp_seconds", expiryHelp, func(report meter.ReportFunc) {
		if cert := h.https.FirstToExpire(); cert != nil {
			report(float64(cert.NotAfter.Unix()), "web")
		}
	}, "kind"))
	perOrg := func(name, help string, read func(api.Org, meter.ReportFunc), labels ...string) {
		m.registry.MustRegister(meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
			for _, s := range h.statuses() {
				read(s.toAPI(), report)
			}
		}, labels...))
	}
	perOrg("org_state", "1 for the current state of an organization.", func(o api.Org, report meter.ReportFunc) {
		report(1, o.Name, string(o.State))
	}, "org", "state")
	perOrg("org_auto_suspended", "1 if the host itself has suspended an organization.", func(o api.Org, report meter.ReportFunc) {
		report(meter.BoolValue(o.State == api.OrgSuspended && o.Reason != ""), o.Name)
	}, "org")
	perOrg("org_open", "1 if an organization is in memory.", func(o api.Org, report meter.ReportFunc) { report(meter.BoolValue(o.Open), o.Name) }, "org")
	perOrg("org_usage", "What an organization uses of a resource.", func(o api.Org, report meter.ReportFunc) {
		report(float64(o.Usage.Users), o.Name, "users")
		report(float64(o.Usage.StorageBytes), o.Name, "storage_bytes")
		report(float64(o.Usage.Jobs), o.Name, "jobs")
	}, "org", "resource")
	perOrg("org_quota", "An organization's quota of a resource; 0 means no limit.", func(o api.Org, report meter.ReportFunc) {
		report(float64(o.Quota.Users), o.Name, "users")
		report(float64(o.Quota.StorageBytes()), o.Name, "storage_bytes")
		report(float64(o.Quota.Jobs), o.Name, "jobs")
		report(float64(o.Quota.RequestsPerSecond), o.Name, "requests_per_second")
	}, "org", "resource")
	const backupAgeHelp = "Age of an active organization's last backup, or of the organization if it has none. " +
		"Absent if that backup has every edit."
	perOrg("org_backup_age_seconds", backupAgeHelp, func(o api.Org, report meter.ReportFunc) {
		if o.State == api.OrgActive && !o.Usage.BackedUp {
			report(h.env.Now().Sub(cmp.Or(o.Usage.BackupAt, o.CreatedAt)).Seconds(), o.Name)
		}
	}, "org")
	m.registry.MustRegister(healthMetrics(h)...)
	return m
}
