package host

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// healthOf returns the health of the host itself. A failed organization must not take the others out of service.
func healthOf(h *Host) api.Health {
	s := health.Self{Disk: h.disk.State()}
	for _, check := range []func() *api.NodeProblem{h.https.Problem, h.proxy.Problem, h.env.ConfigProblem} {
		if check == nil {
			continue
		}
		if p := check(); p != nil {
			s.Other = append(s.Other, *p)
		}
	}
	return health.OfSelf(s)
}

func statusOf(h *Host) api.Status {
	s := api.Status{Role: api.RoleHost, Site: h.base.String(), Version: h.env.Version}
	s.SetHealth(healthOf(h))
	return s
}

func addHealthRoutes(mux *http.ServeMux, a admin) {
	h := a.host
	mux.Handle("GET /livez", a.handler(func(*http.Request) (any, error) { return api.ProbeResult{Status: "live"}, nil }))
	mux.Handle("GET /readyz", a.handler(func(*http.Request) (any, error) { return health.Readiness(healthOf(h)) }))
	mux.Handle("GET /api/v1/status", a.authenticated(a.handler(func(*http.Request) (any, error) { return statusOf(h), nil })))
	metrics := promhttp.HandlerFor(h.metrics.registry, promhttp.HandlerOpts{})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if h.settings.PublicMetrics || hasMetricsToken(h, r) {
			metrics.ServeHTTP(w, r)
		} else {
			a.authenticated(metrics).ServeHTTP(w, r)
		}
	})
}

func hasMetricsToken(h *Host, r *http.Request) bool {
	given, givenErr := auth.HashAuthorization(r.Header.Get("Authorization"))
	adminToken, readErr := server.ReadAdminToken(h.settings.Dir)
	_, findErr := h.tokens.Find("Bearer " + adminToken) // anyone could derive the token of an empty file
	return cmp.Or(givenErr, readErr, findErr) == nil && given == auth.HashBearer(auth.MetricsBearer(adminToken))
}

// masterProblems omits the disk, which the host reports once.
func (s status) masterProblems() []crm.Code {
	return slices.DeleteFunc(slices.Clone(s.Health.Problems), health.IsAboutDisk)
}

func (s status) branchProblems(site string) []crm.Code {
	b := s.Health.Branches[site]
	if s.org.host.env.Now().Sub(b.LastSeen) >= syncserver.UnreachableAfter { // a branch that connects opens its organization
		return []crm.Code{health.CodeUnreachable}
	}
	return b.Problems
}

// problems describes the last known problems of an active organization.
func (s status) problems() (out []string) {
	if s.State != api.OrgActive || s.failure != nil {
		return nil
	}
	for _, code := range s.masterProblems() {
		out = append(out, "master: "+string(code))
	}
	if !s.Health.BackupFailedAt.IsZero() {
		out = append(out, "backups are failing")
	}
	for _, site := range slices.Sorted(maps.Keys(s.Health.Branches)) {
		for _, code := range s.branchProblems(site) {
			out = append(out, "branch "+site+": "+string(code))
		}
	}
	return out
}

func levelOf(code crm.Code) float64 { return float64(health.Level(health.StateOf(code))) }

// healthMetrics reports the host, and the last known health of each active organization, open or closed.
func healthMetrics(h *Host) (out []prometheus.Collector) {
	const levels = "1 if it causes the state degraded, 2 if unavailable."
	out = append(out, meter.NewFuncCollector("host_problem", "A problem of the host: "+levels, func(report meter.ReportFunc) {
		for _, code := range healthOf(h).Codes() {
			report(levelOf(code), string(code))
		}
	}, "code"))
	perOrg := func(name, help string, read func(status, meter.ReportFunc), labels ...string) {
		out = append(out, meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
			for _, s := range h.statuses() {
				if s.State == api.OrgActive {
					read(s, func(v float64, values ...string) { report(v, append(values, s.org.name)...) })
				}
			}
		}, append(labels, "org")...))
	}
	perOrg("org_problem", "A problem of an organization's master: "+levels, func(s status, report meter.ReportFunc) {
		for _, code := range s.masterProblems() {
			report(levelOf(code), string(code))
		}
	}, "code")
	perOrg("org_backup_failing", "1 if an organization's last backup attempt failed.", func(s status, report meter.ReportFunc) {
		report(meter.BoolValue(!s.Health.BackupFailedAt.IsZero()))
	})
	perOrg("org_backup_interval_seconds", "Time between an organization's backups; 0 without a schedule.",
		func(s status, report meter.ReportFunc) { report(time.Duration(s.Health.BackupEvery).Seconds()) })
	perOrg("org_branch_problem", "A problem of an organization's branch: "+levels, func(s status, report meter.ReportFunc) {
		for site := range s.Health.Branches {
			for _, code := range s.branchProblems(site) {
				report(levelOf(code), site, string(code))
			}
		}
	}, "site", "code")
	perOrg("org_branch_cert_expiry_timestamp_seconds", "Expiry of a branch's node certificate, as Unix time.",
		func(s status, report meter.ReportFunc) {
			for site, b := range s.Health.Branches {
				if !b.CertExpiry.IsZero() {
					report(float64(b.CertExpiry.Unix()), site)
				}
			}
		}, "site")
	return out
}
