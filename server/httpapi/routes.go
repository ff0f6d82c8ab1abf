package httpapi

import (
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
)

// A route is one line of the API. Its path is the metrics' route label.
type route struct {
	method, path string
	under        string // portalPath, or nothing: where the path begins
	handle       handler
	open         bool // served without a token
	whole        bool // for who has all rights: it is about the node itself, or tells of all records
	proves       bool // people prove by it who they are, so it is served to who has not done so enough
	customer     bool // for customers too, who serve themselves: it is in the portal as well
	mends        bool // it shows no records of customers, so that it is served where nobody may see those: see Config.Locked
}

// fresh reports whether the route asks for a fresh proof of who the caller is: whatever an admin does.
func (r route) fresh() bool { return r.whole && (r.method != "GET" || taking[r.path]) }

// opening are the routes that let somebody in, or open what is sealed. Who has stolen a token could otherwise
// give himself the password by which he proves afresh who he is.
var opening = map[string]bool{"POST /api/v1/user/{id}/password": true, "POST /api/v1/user/{id}/invitation": true, "POST /api/v1/user/{id}/token": true,
	"POST /api/v1/tokens": true, "POST /api/v1/keys/export": true, "POST /api/v1/node/{id}/recovery": true}

// A handler answers a request of caller; an error becomes a problem, unless the
// answer has begun.
type handler func(w http.ResponseWriter, r *http.Request, caller Caller) error

// routes is the API.
func (s *Server) routes() []route {
	metrics := scrapes(s.cfg.Registry)
	return append(slices.Concat(s.signInRoutes(), s.operatorRoutes(), s.placementRoutes()), []route{
		{method: "GET", path: "/livez", handle: s.live, open: true},
		{method: "GET", path: "/readyz", handle: s.ready, open: true},
		{method: "GET", path: "/metrics", open: s.cfg.OpenMetrics, mends: true, handle: func(w http.ResponseWriter, r *http.Request, _ Caller) error {
			metrics.ServeHTTP(w, r)
			return nil
		}},
		{method: "GET", path: "/openapi.json", customer: true, handle: s.getOpenAPI},
		{method: "GET", path: "/api/v1/schema", customer: true, handle: s.getSchema},
		{method: "POST", path: "/api/v1/schema", whole: true, handle: s.design},
		{method: "GET", path: "/api/v1/{entity}", customer: true, handle: s.list},
		{method: "POST", path: "/api/v1/{entity}", customer: true, handle: s.create},
		{method: "GET", path: "/api/v1/{entity}/{id}", customer: true, handle: s.get},
		{method: "PATCH", path: "/api/v1/{entity}/{id}", customer: true, handle: s.patch},
		{method: "DELETE", path: "/api/v1/{entity}/{id}", handle: s.remove},
		{method: "POST", path: "/api/v1/{entity}/{id}/restore", handle: s.restore},
		{method: "POST", path: "/api/v1/{entity}/{id}/reveal", handle: s.reveal},
		{method: "GET", path: "/api/v1/{entity}/{id}/history", handle: s.history},
		{method: "GET", path: "/api/v1/{entity}/{id}/annex", handle: s.annex},
		{method: "GET", path: "/api/v1/{entity}/{id}/files", handle: s.listFiles},
		{method: "POST", path: "/api/v1/{entity}/{id}/files", handle: s.attach},
		{method: "PUT", path: "/api/v1/file/{id}/content", handle: s.storeFile},
		{method: "GET", path: "/api/v1/file/{id}/content", handle: s.download},
		{method: "GET", path: "/api/v1/account/{id}/overview", handle: s.overview("account")},
		{method: "GET", path: "/api/v1/contact/{id}/overview", handle: s.overview("contact")},
		{method: "GET", path: "/api/v1/lead/{id}/likenesses", handle: s.resembling},
		{method: "POST", path: "/api/v1/lead/{id}/convert", handle: s.convert},
		{method: "POST", path: "/api/v1/quote/{id}/order", handle: s.followUp("quote", "order")},
		{method: "POST", path: "/api/v1/order/{id}/ship", handle: s.followUp("order", "shipment")},
		{method: "POST", path: "/api/v1/order/{id}/invoice", handle: s.followUp("order", "invoice")},
		{method: "POST", path: "/api/v1/invoice/{id}/credit", handle: s.followUp("invoice", "credit_note")},
		{method: "POST", path: "/api/v1/{entity}/{id}/merge", handle: s.merge},
		{method: "POST", path: "/api/v1/{entity}/{id}/distinguish", handle: s.distinguish},
		{method: "POST", path: "/api/v1/user/{id}/token", whole: true, handle: s.giveToken(userNamed)},
		{method: "DELETE", path: "/api/v1/user/{id}/token", whole: true, handle: s.endToken(userNamed)},
		{method: "POST", path: "/api/v1/contact/{id}/token", whole: true, handle: s.giveToken(customerNamed)},
		{method: "DELETE", path: "/api/v1/contact/{id}/token", whole: true, handle: s.endToken(customerNamed)},
		{method: "POST", path: "/api/v1/contact/{id}/invitation", handle: s.inviteCustomer},
		{method: "POST", path: "/api/v1/{entity}/duplicates", handle: s.findDuplicates},
		{method: "GET", path: "/api/v1/duplicates", handle: s.listDuplicates},
		{method: "GET", path: "/api/v1/bin", handle: s.listBin},
		{method: "POST", path: "/api/v1/undo", handle: s.undo},
		{method: "GET", path: "/api/v1/views", handle: s.listViews},
		{method: "POST", path: "/api/v1/views", handle: s.saveView},
		{method: "GET", path: "/api/v1/favourites", handle: s.listFavourites},
		{method: "POST", path: "/api/v1/favourites", handle: s.addFavourite},
		{method: "DELETE", path: "/api/v1/favourites/{id}", handle: s.removeFavourite},
		{method: "GET", path: "/api/v1/tags", handle: s.listTags},
		{method: "GET", path: "/api/v1/person/find", handle: s.findPerson},
		{method: "GET", path: "/api/v1/person/export", handle: s.exportPerson},
		{method: "POST", path: "/api/v1/person/erase", handle: s.erasePerson},
		{method: "GET", path: "/api/v1/person/receipt", handle: s.personReceipt},
		{method: "GET", path: "/api/v1/person/retention", handle: s.previewRetention},
		{method: "POST", path: "/api/v1/mutations", handle: s.mutate},
		{method: "POST", path: "/api/v1/mutations/try", handle: s.try},
		{method: "POST", path: "/api/v1/rules/test", whole: true, handle: s.testRule},
		{method: "POST", path: applyRulePath, whole: true, handle: s.applyRule},
		{method: "GET", path: "/api/v1/reports", handle: s.report},
		{method: "GET", path: "/api/v1/reports/saved", handle: s.savedReports},
		{method: "GET", path: "/api/v1/reports/file", handle: s.reportFile},
		{method: "GET", path: "/api/v1/reports/mail", handle: s.mailsReports},
		{method: "GET", path: "/api/v1/dashboards", handle: s.listDashboards},
		{method: "GET", path: "/api/v1/dashboards/{id}", handle: s.showDashboard},
		{method: "GET", path: "/api/v1/dashboards/{id}/file", handle: s.dashboardFile},
		{method: "GET", path: "/api/v1/search", customer: true, handle: s.search},
		{method: "GET", path: "/api/v1/agenda", handle: s.agenda},
		{method: "GET", path: "/api/v1/export", handle: s.export},
		{method: "GET", path: "/api/v1/attention", handle: s.listAttention},
		{method: "GET", path: "/api/v1/attention/{id}", handle: s.getAttention},
		{method: "POST", path: "/api/v1/attention/{id}/resolve", handle: s.resolve},
		{method: "GET", path: "/api/v1/changes", customer: true, handle: s.changes},
		{method: "POST", path: "/api/v1/emergencies", handle: s.askEmergency},
		{method: "POST", path: "/api/v1/emergencies/{id}/approve", handle: s.turnEmergency("approve")},
		{method: "POST", path: "/api/v1/emergencies/{id}/end", handle: s.turnEmergency("end")},
		{method: "GET", path: "/api/v1/audit", handle: s.listAudit},
		{method: "GET", path: "/api/v1/audit/export", handle: s.exportAudit},
		{method: "GET", path: "/api/v1/audit/verify", handle: s.verifyAudit},
		{method: "GET", path: "/api/v1/user/{id}/rights", whole: true, handle: s.explainRights},
		{method: "GET", path: "/api/v1/insider", whole: true, handle: s.listWatched},
		{method: "POST", path: "/api/v1/insider/{actor}/lift", whole: true, handle: s.lift},
		{method: "GET", path: "/api/v1/status", mends: true, handle: s.status},
		{method: "GET", path: "/api/v1/nodes", mends: true, handle: s.nodes},
		{method: "GET", path: "/api/v1/discovery", mends: true, handle: s.discover},
		{method: "POST", path: "/api/v1/nodes/{node}/serve", whole: true, handle: s.setNode},
		{method: "POST", path: "/api/v1/nodes/{node}/drain", whole: true, handle: s.orderNode("drain")},
		{method: "POST", path: "/api/v1/nodes/{node}/resume", whole: true, handle: s.orderNode("resume")},
		{method: "POST", path: "/api/v1/nodes/{node}/restart", whole: true, handle: s.orderNode("restart")},
		{method: "POST", path: "/api/v1/nodes/{node}/thaw", whole: true, handle: s.thaw},
		{method: "GET", path: "/api/v1/nodes/{node}/held", whole: true, handle: s.held},
		{method: "POST", path: "/api/v1/node/{id}/recovery", whole: true, handle: s.recovery},
		{method: "GET", path: "/api/v1/keys", whole: true, handle: s.showKeys},
		{method: "POST", path: "/api/v1/keys", whole: true, handle: s.rotateKeys},
		{method: "POST", path: "/api/v1/keys/export", whole: true, handle: s.exportKeys},
		{method: "GET", path: "/api/v1/outbox", handle: s.outbox},
		{method: "GET", path: "/api/v1/jobs", handle: s.ofJobs(s.listJobs)},
		{method: "POST", path: "/api/v1/jobs", handle: s.ofJobs(s.upload)},
		{method: "GET", path: "/api/v1/jobs/{id}", handle: s.ofJobs(s.getJob)},
		{method: "DELETE", path: "/api/v1/jobs/{id}", handle: s.ofJobs(s.removeJob)},
		{method: "POST", path: "/api/v1/jobs/{id}/survey", handle: s.ofJobs(s.survey)},
		{method: "POST", path: "/api/v1/jobs/{id}/preview", handle: s.ofJobs(s.previewJob)},
		{method: "GET", path: "/api/v1/jobs/{id}/cells", handle: s.ofJobs(s.wrongCells)},
		{method: "PUT", path: "/api/v1/jobs/{id}/cells", handle: s.ofJobs(s.fixCells)},
		{method: "POST", path: "/api/v1/jobs/{id}/start", handle: s.proven(s.ofJobs(s.startJob))},
		{method: "POST", path: "/api/v1/jobs/{id}/cancel", handle: s.ofJobs(s.turnJob(func(j *jobs.Jobs, id int, _ string) (api.Job, error) { return j.Cancel(id) }))},
		{method: "POST", path: "/api/v1/jobs/{id}/resume", handle: s.proven(s.ofJobs(s.turnJob((*jobs.Jobs).Resume)))},
		{method: "POST", path: "/api/v1/jobs/{id}/undo", handle: s.proven(s.ofJobs(s.turnJob((*jobs.Jobs).Undo)))},
		{method: "GET", path: "/api/v1/jobs/{id}/failed", handle: s.ofJobs(s.failedRows)},
		{method: "GET", path: "/api/v1/check", mends: true, whole: true, handle: s.check},
		{method: "GET", path: "/api/v1/backup", mends: true, whole: true, handle: s.backup},
		{method: "POST", path: "/api/v1/backup", mends: true, whole: true, handle: s.announceBackup},
		{method: "GET", path: "/api/v1/backup/schedule", whole: true, handle: s.backupSchedule},
		{method: "POST", path: "/api/v1/backup/run", whole: true, handle: s.runBackup},
		{method: "GET", path: "/api/v1/raft/peers", mends: true, whole: true, handle: s.listPeers},
		{method: "DELETE", path: "/api/v1/raft/peers/{id}", whole: true, handle: s.removePeer},
		{method: "POST", path: "/api/v1/raft/peers/transfer", whole: true, handle: s.transfer},
		{method: "POST", path: "/api/v1/tokens", whole: true, handle: s.createToken},
		{method: "GET", path: "/api/v1/wan", mends: true, whole: true, handle: s.showWan},
		{method: "GET", path: "/api/v1/wan/matrix", whole: true, handle: s.fetched(wanMatrix)},
		{method: "GET", path: "/api/v1/wan/links", whole: true, handle: s.fetched(wanLinks)},
		{method: "GET", path: "/api/v1/wan/demand", whole: true, handle: s.fetched(wanDemand)},
		{method: "GET", path: "/api/v1/wan/history", whole: true, handle: s.ofProber(s.wanHistory)},
		{method: "POST", path: "/api/v1/wan/probe", whole: true, handle: s.ofProber(wanProbe)},
		{method: "POST", path: "/api/v1/wan/links", whole: true, handle: s.ofProber(wanRecord)},
		{method: "POST", path: "/api/v1/wan/import", whole: true, handle: s.ofProber(wanImport)},
		{method: "DELETE", path: "/api/v1/wan/import", whole: true, handle: s.ofProber(wanClear)},
		{method: "POST", path: beaconPath, handle: s.ofProber(wanBeacon)},
		{method: "POST", path: "/api/v1/wan", mends: true, whole: true, handle: s.changeWan},
	}...)
}
