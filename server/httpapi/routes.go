package httpapi

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// routes returns all routes of the API.
func (s *Server) routes() []route {
	return slices.Concat(s.recordRoutes(), s.salesRoutes(), s.reportRoutes(), s.jobRoutes(), s.accountRoutes(), s.privacyRoutes(),
		s.nodeRoutes(), s.masterRoutes(), s.placementRoutes(), s.wanRoutes())
}

// recordRoutes returns the routes that apply to every entity. In a summary, {entity} stands for the
// entity's label.
func (s *Server) recordRoutes() []route {
	const one = "/api/v1/{entity}/{id}"
	files := records.Files{MaxSize: s.cfg.MaxFile, DetectType: http.DetectContentType}
	return tagged("records",
		op("GET /api/v1/{entity}", "list", customers, app.AuditRead, read("list", records.List), "List {entity} records"),
		op("POST /api/v1/{entity}", "create", customers, app.AuditEdit, call(records.Create), "Create one {entity}", created),
		op("GET "+one, "get", customers, app.AuditRead, read("point", records.Get), "Get one {entity}"),
		op("PATCH "+one, "update", customers, app.AuditEdit, call(records.Patch), "Update one {entity}"),
		op("DELETE "+one, "delete", staff, app.AuditEdit, call(records.Delete), "Delete one {entity}"),
		op("POST "+one+"/restore", "restore", staff, app.AuditEdit, call(records.Restore), "Restore a deleted {entity}, or undo its merge"),
		op("GET "+one+"/history", "history", staff, app.AuditRead, read("history", records.History), "List the changes of one {entity}, newest first"),
		op("GET "+one+"/annex", "annex", staff, app.AuditRead, read("list", records.Annex), "Get the files and open review items of one {entity}"),
		op("POST "+one+"/reveal", "reveal", staff, app.AuditRead, call(records.Reveal), "Reveal an encrypted field of one {entity}"),
		op("POST "+one+"/merge", "merge", staff, app.AuditEdit, call(records.Merge), "Merge one {entity} into another"),
		op("POST "+one+"/distinguish", "distinguish", staff, app.AuditEdit, call(records.Distinguish), "Mark one {entity} as not a duplicate of another"),
		op("POST /api/v1/{entity}/duplicates", "find_duplicates", staff, app.AuditRead, read("duplicates", records.FindDuplicates), "Find the records that a new {entity} would duplicate"),
		op("GET "+one+"/files", "list_files", staff, app.AuditRead, read("list", records.ListFiles), "List the files of one {entity}, newest first"),
		op("POST "+one+"/files", "attach", staff, app.AuditEdit, call(files.Attach), "Start or continue the upload of a file to one {entity}"),
		op("PUT /api/v1/file/{id}/content", "store_file", staff, app.AuditEdit, call(files.Store), "Upload the content of a file", slow),
		op("GET /api/v1/file/{id}/content", "download_file", staff, app.AuditRead, stream(attachment, mediaBytes), "Download a file", slow, ranges),

		op("POST /api/v1/mutations", "mutate", staff, app.AuditEdit, call(records.Mutate), "Edit several records atomically", mayCreate),
		op("POST /api/v1/mutations/try", "try_mutation", staff, app.AuditRead, call(records.Try), "Preview a mutation, with its totals, without saving it", waits),
		op("POST /api/v1/undo", "undo", staff, app.AuditEdit, call(records.Undo), "Undo an edit, except for values that have changed since"),
		op("GET /api/v1/search", "search", customers, app.AuditRead, read("search", records.Search), "Search records by keyword or phone number"),
		op("GET /api/v1/changes", "changes", customers, app.AuditRead, stream(s.changes, "text/event-stream"), "Stream changes as server-sent events: ready, change, reload and ended", slow),
		op("GET /api/v1/export", "export", staff, app.AuditExport, stream(export, mediaTypes(records.MediaTypes)...), "Export records to a file"),
		op("GET /api/v1/duplicates", "list_duplicates", staff, app.AuditRead, call(records.Duplicates).measured("duplicates"), "List likely duplicates, most likely first", slow),
		op("GET /api/v1/bin", "list_deleted", staff, app.AuditRead, read("bin", records.Bin), "List deleted records that can be restored"),
		op("GET /api/v1/tags", "list_tags", staff, app.AuditRead, read("report", records.Tags), "Count the values of a set field"),
		op("GET /api/v1/views", "list_views", staff, app.AuditRead, read("list", records.Views), "List your saved views and the shared ones"),
		op("POST /api/v1/views", "save_view", staff, app.AuditEdit, call(records.SaveView), "Save a view, replacing one with the same name", mayCreate),
		op("GET /api/v1/favourites", "list_favourites", staff, app.AuditRead, read("list", records.Favourites), "List your favorites"),
		op("POST /api/v1/favourites", "add_favourite", staff, app.AuditEdit, call(records.AddFavourite), "Add a record to your favorites"),
		op("DELETE /api/v1/favourites/{id}", "remove_favourite", staff, app.AuditEdit, call(records.RemoveFavourite), "Remove a record from your favorites"),
		op("GET /api/v1/attention", "list_attention", staff, app.AuditRead, read("attention", records.ListAttention), "List the review queue, newest first"),
		op("GET /api/v1/attention/{id}", "get_attention", staff, app.AuditRead, read("point", records.GetAttention), "Get an item of the review queue"),
		op("POST /api/v1/attention/{id}/resolve", "resolve_attention", staff, app.AuditEdit, call(records.Resolve), "Resolve an item of the review queue"),

		op("GET /openapi.json", "", customers, app.AuditDenials, read("point", ofSchema[app.None](s.openAPI)), ""),
		op("GET /api/v1/schema", "get_schema", customers, app.AuditDenials, read("point", ofSchema[api.SchemaText](func(schema *crm.Schema) any { return records.Describe(schema) })), "Get the live schema", whileDrained),
		op("POST /api/v1/schema", "change_schema", admins, app.AuditEdit, call(records.Design), "Create or change entities and fields, at a master"),
		op("POST /api/v1/rules/test", "test_rule", admins, app.AuditRead, call(records.TestRule).measured("report"), "Count the records that would violate a rule"),
		op("POST /api/v1/rules/apply", "apply_rule", admins, app.AuditEdit, call(records.ApplyRule), "Recompute a field for the next page of records", editsCustomers),
	)
}

func (s *Server) salesRoutes() []route {
	return tagged("sales",
		op("GET /api/v1/account/{id}/overview", "account_overview", staff, app.AuditRead, read("overview", sales.Overview("account")), "Get an overview of an account and its related records"),
		op("GET /api/v1/contact/{id}/overview", "contact_overview", staff, app.AuditRead, read("overview", sales.Overview("contact")), "Get an overview of a contact and its related records"),
		op("GET /api/v1/lead/{id}/likenesses", "lead_likenesses", staff, app.AuditRead, read("search", sales.Likenesses), "List existing accounts and contacts that match a lead"),
		op("POST /api/v1/lead/{id}/convert", "convert_lead", staff, app.AuditEdit, call(sales.Convert), "Convert a lead into an account, a contact and an opportunity"),
		op("POST /api/v1/quote/{id}/order", "order_quote", staff, app.AuditEdit, call(sales.FollowUp("quote", "order")), "Create an order from an accepted quote"),
		op("POST /api/v1/order/{id}/ship", "ship_order", staff, app.AuditEdit, call(sales.FollowUp("order", "shipment")), "Ship all or part of an order's remaining items"),
		op("POST /api/v1/order/{id}/invoice", "invoice_order", staff, app.AuditEdit, call(sales.FollowUp("order", "invoice")), "Invoice all or part of an order's remaining items"),
		op("POST /api/v1/invoice/{id}/credit", "credit_invoice", staff, app.AuditEdit, call(sales.FollowUp("invoice", "credit_note")), "Create a credit note for all or part of an invoice"),
		op("GET /api/v1/agenda", "agenda", staff, app.AuditRead, read("agenda", sales.Agenda), "List due tasks, reminders and cases, earliest first"),
	)
}

func (s *Server) reportRoutes() []route {
	r, files := s.cfg.Reports, mediaTypes(reports.MediaTypes)
	return tagged("reports",
		op("GET /api/v1/reports", "run_report", staff, app.AuditRead, call(r.Report).measured("report"), "Group, count and sum records"),
		op("GET /api/v1/reports/file", "export_report", staff, app.AuditExport, call(r.ReportFile).as(files...), "Export a report to a file"),
		op("GET /api/v1/reports/saved", "list_saved_reports", staff, app.AuditRead, read("list", reports.Saved), "List your saved reports and the shared ones"),
		op("GET /api/v1/reports/mail", "report_mail_status", staff, app.AuditRead, call(reports.MailStatus), "Check whether this node can send scheduled reports"),
		op("GET /api/v1/dashboards", "list_dashboards", staff, app.AuditRead, read("list", reports.Dashboards), "List your dashboards and the shared ones"),
		op("GET /api/v1/dashboards/{id}", "run_dashboard", staff, app.AuditRead, call(r.Dashboard).measured("report"), "Get a dashboard with the results of its reports"),
		op("GET /api/v1/dashboards/{id}/file", "export_dashboard", staff, app.AuditExport, call(r.DashboardFile).as(files...), "Export a dashboard to a file"),
	)
}

func (s *Server) accountRoutes() []route {
	a := s.cfg.Accounts
	gated := func(h handler) handler { return h.only(a.Gate != nil, "sign in", "a node that has sign-in enabled") }
	return tagged("access",
		op("POST /api/v1/session", "sign_in", anyone, app.AuditSignIn, gated(handle(s.signIn)), "Sign in with a password, a passkey or an invitation", created),
		op("POST /api/v1/session/passkey", "begin_passkey", anyone, app.AuditSignIn, gated(handle(s.beginPasskey)), "Get the challenge for signing in with a passkey"),
		op("GET /api/v1/session", "get_session", signingIn, app.AuditRead, handle(s.showSession), "Get the session of this request", whileLocked),
		op("DELETE /api/v1/session", "sign_out", signingIn, app.AuditSignIn, do(s.signOut), "Sign out", whileLocked),
		op("POST /api/v1/session/confirm", "confirm_session", signingIn, app.AuditSession, handle(s.confirm), "Reauthenticate, as required for exports and administration", whileLocked, hashes),
		op("GET /api/v1/sessions", "list_sessions", staff, app.AuditRead, call(a.Sessions), "List sessions at this node: all for an administrator, otherwise your own", whileDrained),
		op("DELETE /api/v1/sessions/{id}", "end_session", staff, app.AuditSession, call(a.EndSession), "End a session", whileDrained),
		op("GET /api/v1/sign-ins", "list_sign_ins", admins, app.AuditRead, call(a.SignIns), "List how each user signs in, and when they last used this node"),
		op("GET /api/v1/credentials", "list_credentials", signingIn, app.AuditRead, call(a.Credentials), "List your credentials"),
		op("POST /api/v1/credentials", "add_credential", signingIn, app.AuditAction, handle(s.addCredential), "Add a password, a passkey or an authenticator app", created, hashes),
		op("POST /api/v1/credentials/begin", "begin_credential", signingIn, app.AuditAction, handle(s.beginCredential), "Start adding a passkey or an authenticator app"),
		op("DELETE /api/v1/credentials/{id}", "remove_credential", staff, app.AuditAction, do(s.dropCredential), "Remove one of your credentials"),
		op("POST /api/v1/user/{id}/password", "set_password", admins, app.AuditAction, gated(call(a.SetPassword)), "Set a user's password", recentLogin, hashes),
		op("POST /api/v1/user/{id}/invitation", "invite_user", admins, app.AuditAction, gated(call(a.Invite)), "Create an invitation link that lets a user set a password", created, recentLogin),
		op("POST /api/v1/user/{id}/sign-out", "sign_out_user", admins, app.AuditAction, gated(call(a.SignOut)), "Sign a user out at every node"),
		op("GET /api/v1/user/{id}/rights", "explain_permissions", admins, app.AuditRead, read("point", accounts.Explain), "Explain what a user may do with a record"),
		op("POST /api/v1/user/{id}/token", "create_user_token", admins, app.AuditAction, call(a.CreateToken("user")), "Create a user's token for this node", created, recentLogin),
		op("DELETE /api/v1/user/{id}/token", "revoke_user_token", admins, app.AuditAction, call(a.RevokeToken("user")), "Revoke a user's token for this node"),
		op("POST /api/v1/contact/{id}/token", "create_customer_token", admins, app.AuditAction, call(a.CreateToken("contact")), "Create a customer's token for this node", created),
		op("DELETE /api/v1/contact/{id}/token", "revoke_customer_token", admins, app.AuditAction, call(a.RevokeToken("contact")), "Revoke a customer's token for this node"),
		op("POST /api/v1/contact/{id}/invitation", "invite_customer", staff, app.AuditAction, call(a.InviteCustomer), "Invite a contact to the portal", created),
		op("POST /api/v1/emergencies", "request_emergency", staff, app.AuditAction, call(accounts.RequestEmergency), "Request break-glass access: a role for at most an hour", created, waits, idempotent),
		op("POST /api/v1/emergencies/{id}/approve", "approve_emergency", staff, app.AuditAction, call(accounts.ApproveEmergency), "Approve another user's break-glass access", waits, idempotent),
		op("POST /api/v1/emergencies/{id}/end", "end_emergency", staff, app.AuditAction, call(accounts.EndEmergency), "End break-glass access early", waits, idempotent),
	)
}

// customerRoutes returns the routes that exist only in the portal.
func (s *Server) customerRoutes() []route {
	routes := tagged("portal",
		op("GET /api/v1/about", "portal_about", anyone, app.AuditDenials, get(s.aboutPortal), "Get the name and color of the portal"),
		op("POST /api/v1/link", "portal_request_link", anyone, app.AuditSignIn, do(s.requestLink), "Request a sign-in link by email"),
		op("POST /api/v1/session", "portal_sign_in", anyone, app.AuditSignIn, handle(s.enterPortal), "Sign in with a link or a password", created),
		op("GET /api/v1/session", "portal_get_session", customers, app.AuditRead, handle(s.showCustomer), "Get the customer who is signed in"),
		op("DELETE /api/v1/session", "portal_sign_out", customers, app.AuditSignIn, do(s.leavePortal), "Sign out"),
		op("POST /api/v1/password", "portal_set_password", customers, app.AuditAction, do(s.setCustomerPassword), "Set your password"),
	)
	for i := range routes {
		routes[i].under = portalPath
	}
	return routes
}

func (s *Server) privacyRoutes() []route {
	return tagged("privacy",
		op("GET /api/v1/person/find", "find_person", staff, app.AuditRead, read("search", privacy.Find), "Find the contacts and leads that match a person"),
		op("GET /api/v1/person/export", "export_person", staff, app.AuditExport, read("search", privacy.Export), "Export all data about a person", slow),
		op("POST /api/v1/person/erase", "erase_person", staff, app.AuditAction, call(privacy.Erase), "Erase a person at every node, or preview the erasure", slow, idempotent),
		op("GET /api/v1/person/receipt", "get_erasure_receipt", staff, app.AuditRead, read("point", privacy.Receipt(s.cfg.Sign)), "Get the signed receipt of an erasure"),
		op("GET /api/v1/person/retention", "preview_retention", staff, app.AuditRead, read("search", privacy.PreviewRetention), "Preview what each retention rule would do now", slow),
		op("GET /api/v1/audit", "list_audit", staff, app.AuditRead, read("list", privacy.ListAudit), "List this node's audit log, newest first", whileDrained),
		op("GET /api/v1/audit/export", "export_audit", staff, app.AuditExport, stream(exportAudit, mediaLines), "Export this node's audit log, oldest first", whileDrained),
		op("GET /api/v1/audit/verify", "verify_audit", staff, app.AuditRead, call(privacy.VerifyAudit(s.cfg.VerifyAudit)), "Verify this node's audit log", whileDrained, slow),
		op("GET /api/v1/insider", "list_watched", admins, app.AuditRead, call(privacy.Watched), "List how many records each user has read in this hour"),
		op("POST /api/v1/insider/{actor}/lift", "lift_limit", admins, app.AuditAction, call(privacy.Lift), "Unblock a user who has exceeded the hourly read quota"),
	)
}

// tagged sets the OpenAPI tag of routes.
func tagged(tag string, routes ...route) []route {
	for i := range routes {
		routes[i].tag = tag
	}
	return routes
}

func mediaTypes(byFormat map[string]string) []string {
	return slices.Compact(slices.Sorted(maps.Values(byFormat)))
}

// ofSchema returns a use case whose result, of type T, depends only on the caller's schema. It caches the
// last result, because schemas rarely change.
func ofSchema[T any](build func(*crm.Schema) any) func(*app.Reader, app.None) (app.JSON[T], error) {
	type document struct {
		schema *crm.Schema
		body   []byte
	}
	var last atomic.Pointer[document]
	return func(rd *app.Reader, _ app.None) (app.JSON[T], error) {
		d := last.Load()
		if d == nil || d.schema != rd.Schema() {
			body, err := json.Marshal(build(rd.Schema()))
			if err != nil {
				return nil, err
			}
			d = &document{rd.Schema(), body}
			last.Store(d)
		}
		if !rd.Limited() { // restricted users get no ETag: they see different parts of the same schema version
			rd.Version = "s" + strconv.FormatUint(uint64(d.schema.Version), 10)
		}
		return append(rd.Buffer, d.body...), nil
	}
}
