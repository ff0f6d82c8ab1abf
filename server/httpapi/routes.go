package httpapi

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/archive"
	"github.com/tradepost-crm/tradepost/app/notifications"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/reassign"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// routes returns all routes of the API.
func (s *Server) routes() []route {
	return slices.Concat(s.recordRoutes(), s.salesRoutes(), campaignRoutes(), documentRoutes(&s.cfg), s.reportRoutes(),
		analyticsRoutes(&s.cfg), s.jobRoutes(), webhookRoutes(&s.cfg), mirrorRoutes(&s.cfg), workflowRoutes(&s.cfg),
		emailRoutes(&s.cfg), s.accountRoutes(), s.privacyRoutes(), subscriptionRoutes(),
		s.nodeRoutes(), s.membershipRoutes(), s.masterRoutes(), s.placementRoutes(), s.wanRoutes(), pluginRoutes(&s.cfg),
		s.phoneRoutes(), s.webFormRoutes(), s.companyRoutes())
}

// recordRoutes returns the routes that apply to every entity. In a summary, {entity} stands for the
// entity's label.
func (s *Server) recordRoutes() []route {
	const recordPath = "/api/v1/{entity}/{id}"
	files := records.Files{DetectType: http.DetectContentType}
	feed := records.Feed{Stopping: s.stopping}
	sources := s.dependencySources()
	listEvents := handleCall(feed.Events).onlyIf(s.cfg.App.Env().Master, "list events", "a master")
	exportTypes := append(mediaTypes(records.MediaTypes), archive.MediaType)
	liveSchema := cachedBySchema[api.Schema](func(schema *crm.Schema) any { return records.ToAPISchema(schema) })
	return withTag("records",
		newRoute("GET /api/v1/{entity}", "list", staffAndCustomers, app.AuditRead, handleRead("list", records.List), "List {entity} records"),
		newRoute("POST /api/v1/{entity}", "create", staffAndCustomers, app.AuditEdit, handleCall(records.Create), "Create one {entity}", created),
		newRoute("GET "+recordPath, "get", staffAndCustomers, app.AuditRead, handleRead("point", records.Get), "Get one {entity}"),
		newRoute("PATCH "+recordPath, "update", staffAndCustomers, app.AuditEdit, handleCall(records.Patch), "Update one {entity}"),
		newRoute("DELETE "+recordPath, "delete", staff, app.AuditEdit, handleCall(records.Delete), "Delete one {entity}"),
		newRoute("POST "+recordPath+"/restore", "restore", staff, app.AuditEdit, handleCall(records.Restore), "Restore a deleted {entity}, or undo its merge"),
		newRoute("GET "+recordPath+"/history", "history", staff, app.AuditRead,
			handleRead("history", records.History), "List the changes of one {entity}, newest first"),
		newRoute("GET "+recordPath+"/sidebar", "sidebar", staff, app.AuditRead,
			handleRead("list", records.Sidebar), "Get the files and open review items of one {entity}"),
		newRoute("POST "+recordPath+"/reveal", "reveal", staff, app.AuditRead, handleCall(records.Reveal), "Reveal an encrypted field of one {entity}"),
		newRoute("POST "+recordPath+"/merge", "merge", staff, app.AuditEdit, handleCall(records.Merge), "Merge one {entity} into another"),
		newRoute("POST "+recordPath+"/dismiss-duplicate", "dismiss_duplicate", staff, app.AuditEdit,
			handleCall(records.DismissDuplicate), "Mark one {entity} as not a duplicate of another"),
		newRoute("POST /api/v1/{entity}/duplicates", "find_duplicates", staff, app.AuditRead,
			handleRead("duplicates", records.FindDraftDuplicates), "Find the records that a new {entity} would duplicate"),
		newRoute("GET "+recordPath+"/files", "list_files", staff, app.AuditRead,
			handleRead("list", records.ListFiles), "List the files of one {entity}, newest first"),
		newRoute("POST "+recordPath+"/files", "attach", staff, app.AuditEdit,
			handleCall(files.Attach), "Start or continue the upload of a file to one {entity}"),
		newRoute("PUT /api/v1/file/{id}/content", "store_file", staff, app.AuditEdit, handleCall(files.Store), "Upload the content of a file", noDeadline),
		newRoute("GET /api/v1/file/{id}/content", "download_file", staff, app.AuditRead,
			handleStream(downloadAttachment, mediaBytes), "Download a file", noDeadline, supportsRanges),

		newRoute("POST /api/v1/mutations", "mutate", staff, app.AuditEdit, handleCall(records.Mutate), "Edit several records atomically", mayCreate),
		newRoute("POST /api/v1/mutations/preview", "preview_mutation", staff, app.AuditRead,
			handleCall(sales.Preview), "Preview a mutation, with its totals, without saving it", supportsWait),
		newRoute("POST /api/v1/undo", "undo", staff, app.AuditEdit, handleCall(records.Undo), "Undo an edit, except for values that have changed since"),
		newRoute("GET /api/v1/lookup", "lookup", staff, app.AuditRead,
			handleRead("point", records.Lookup), "Find one record by its external ID, another key or its name"),
		newRoute("GET /api/v1/search", "search", staffAndCustomers, app.AuditRead,
			handleRead("search", records.Search), "Search records by keyword or phone number"),
		newRoute("GET /api/v1/changes", "changes", staffAndCustomers, app.AuditRead,
			handleStream(s.streamChanges, mediaEventStream),
			"Stream changes as server-sent events: ready, change, call, heartbeat, reload and ended", noDeadline),
		newRoute("GET /api/v1/events", "list_events", staff, app.AuditRead,
			listEvents, "Read the change feed from a cursor, at a master", longPoll),
		newRoute("GET /api/v1/export", "export", staff, app.AuditExport,
			handleStream(exportRecords, exportTypes...), "Export records to a file, or all data to an archive"),
		newRoute("GET /api/v1/duplicates", "list_duplicates", staff, app.AuditRead,
			handleCall(records.ListDuplicates).withQueryMetrics("duplicates"),
			"List likely duplicates, most likely first", noDeadline),
		newRoute("GET /api/v1/recycle-bin", "list_deleted", staff, app.AuditRead,
			handleRead("bin", records.RecycleBin), "List deleted records that can be restored"),
		newRoute("GET /api/v1/tags", "list_tags", staff, app.AuditRead, handleRead("report", records.Tags), "Count the values of a multi-value field"),
		newRoute("GET /api/v1/views", "list_views", staff, app.AuditRead, handleRead("list", records.Views), "List your saved views and the shared ones"),
		newRoute("POST /api/v1/views", "save_view", staff, app.AuditEdit,
			handleCall(records.SaveView), "Save a view, replacing one with the same name", mayCreate),
		newRoute("GET /api/v1/favorites", "list_favorites", staff, app.AuditRead, handleRead("list", records.Favorites.List), "List your favorites"),
		newRoute("POST /api/v1/favorites", "add_favorite", staff, app.AuditEdit, handleCall(records.Favorites.Add), "Add a record to your favorites"),
		newRoute("DELETE /api/v1/favorites/{entity}/{id}", "remove_favorite", staff, app.AuditEdit,
			handleCall(records.Favorites.Remove), "Remove a record from your favorites"),
		newRoute("GET /api/v1/follows", "list_follows", staff, app.AuditRead, handleRead("list", records.Follows.List), "List the records that you follow"),
		newRoute("POST /api/v1/follows", "follow", staff, app.AuditEdit, handleCall(records.Follows.Add), "Follow a record, to be notified when it changes"),
		newRoute("DELETE /api/v1/follows/{entity}/{id}", "unfollow", staff, app.AuditEdit, handleCall(records.Follows.Remove), "Stop following a record"),
		newRoute("GET /api/v1/notifications", "list_notifications", staff, app.AuditRead,
			handleRead("agenda", notifications.List), "List your notifications, newest first"),
		newRoute("GET /api/v1/notifications/count", "count_notifications", staff, app.AuditRead,
			handleRead("agenda", notifications.Count), "Count your unread notifications", polled),
		newRoute("POST /api/v1/notifications/read", "mark_notifications_read", staff, app.AuditEdit,
			handleCall(notifications.MarkRead), "Mark notifications as read"),
		newRoute("GET /api/v1/updates", "list_updates", staff, app.AuditRead,
			handleRead("agenda", notifications.Updates), "List recent changes to the accounts that you own or follow"),
		newRoute("GET /api/v1/reviews", "list_reviews", staff, app.AuditRead,
			handleRead("review", records.ListReviews), "List the review queue, money and held edits first"),
		newRoute("GET /api/v1/reviews/summary", "summarize_reviews", staff, app.AuditRead,
			handleRead("review", records.SummarizeReviews), "Count the open review items by kind, entity, field, site and user"),
		newRoute("GET /api/v1/reviews/preview", "preview_review_decision", staff, app.AuditRead,
			handleCall(records.PreviewDecision), "Preview a bulk decision on all review items that match a filter", noDeadline),
		newRoute("GET /api/v1/reviews/decisions", "list_review_decisions", staff, app.AuditRead,
			handleRead("review", records.ListDecisions), "List the latest bulk decisions"),
		newRoute("POST /api/v1/reviews/decisions", "decide_reviews", staff, app.AuditAction,
			handleCall(records.Decide), "Apply a previewed bulk decision", noDeadline),
		newRoute("POST /api/v1/reviews/decisions/{decision}/undo", "undo_review_decision", staff, app.AuditAction,
			handleCall(records.UndoDecision), "Undo a bulk decision, and reopen its items", noDeadline),
		newRoute("GET /api/v1/reviews/{id}/values", "list_review_values", staff, app.AuditRead,
			handleRead("review", records.ListReviewValues), "List all values of a review item but the current one, latest first"),
		newRoute("GET /api/v1/reviews/{id}", "get_review", staff, app.AuditRead, handleRead("point", records.GetReview), "Get an item of the review queue"),
		newRoute("POST /api/v1/reviews/{id}/resolve", "resolve_review", staff, app.AuditEdit,
			handleCall(records.Resolve), "Resolve an item of the review queue", noDeadline),

		newRoute("GET /openapi.json", "", staffAndCustomers, app.AuditDenials, handleRead("point", cachedBySchema[app.None](s.openAPI)), ""),
		newRoute("GET /api/v1/schema", "get_schema", staffAndCustomers, app.AuditDenials,
			handleRead("point", liveSchema), "Get the live schema", whileDrained),
		newRoute("POST /api/v1/schema", "change_schema", admins, app.AuditEdit,
			handleCall(records.SchemaEditor{Sources: sources, Grant: true}.Apply), "Create or change entities and fields, at a master"),
		newRoute("GET /api/v1/schema/dependents", "list_dependents", admins, app.AuditRead,
			handleCall(sources.List), "List what uses an entity, field, option or record"),
		newRoute("POST /api/v1/rules/test", "test_rule", admins, app.AuditRead,
			handleCall(records.TestRule).withQueryMetrics("report"), "Count the records that would violate a rule"),
		newRoute("POST /api/v1/rules/apply", "apply_rule", admins, app.AuditEdit,
			handleCall(records.ApplyRule), "Recompute a field for the next page of records", editsCustomerData),
	)
}

func (s *Server) salesRoutes() []route {
	return withTag("sales",
		newRoute("GET /api/v1/account/{id}/overview", "account_overview", staff, app.AuditRead,
			handleRead("overview", sales.Overview("account")), "Get an overview of an account and its related records"),
		newRoute("GET /api/v1/contact/{id}/overview", "contact_overview", staff, app.AuditRead,
			handleRead("overview", sales.Overview("contact")), "Get an overview of a contact and its related records"),
		newRoute("GET /api/v1/lead/{id}/matches", "list_lead_matches", staff, app.AuditRead,
			handleRead("search", sales.LeadMatches), "List existing accounts and contacts that match a lead"),
		newRoute("POST /api/v1/lead/{id}/convert", "convert_lead", staff, app.AuditEdit,
			handleCall(sales.Convert), "Convert a lead into an account, a contact and an opportunity"),
		newRoute("POST /api/v1/quote/{id}/order", "order_quote", staff, app.AuditEdit,
			handleCall(sales.ConvertDocument("quote", "order")), "Create an order from an accepted quote"),
		newRoute("GET /api/v1/quote/{id}/win", "get_quote_win", staff, app.AuditRead,
			handleRead("point", sales.WinOffer), "Get the stage and amount with which an accepted quote would win its opportunity"),
		newRoute("POST /api/v1/quote/{id}/win", "win_quote", staff, app.AuditEdit,
			handleCall(sales.Win), "Mark the opportunity of an accepted quote as won"),
		newRoute("GET /api/v1/order/{id}/shortfall", "get_order_shortfall", staff, app.AuditRead,
			handleRead("point", sales.Shortfall), "Get the stock and credit that an order needs approval for"),
		newRoute("POST /api/v1/order/{id}/approval", "set_order_approval", staff, app.AuditEdit,
			handleCall(sales.SetApproval), "Approve or reject an order"),
		newRoute("POST /api/v1/order/{id}/ship", "ship_order", staff, app.AuditEdit,
			handleCall(sales.ConvertDocument("order", "shipment")), "Ship all or part of an order's remaining items"),
		newRoute("POST /api/v1/order/{id}/invoice", "invoice_order", staff, app.AuditEdit,
			handleCall(sales.ConvertDocument("order", "invoice")), "Invoice all or part of an order's remaining items"),
		newRoute("POST /api/v1/invoice/{id}/credit", "credit_invoice", staff, app.AuditEdit,
			handleCall(sales.ConvertDocument("invoice", "credit_note")), "Create a credit note for all or part of an invoice"),
		newRoute("GET /api/v1/agenda", "agenda", staff, app.AuditRead,
			handleRead("agenda", sales.Agenda), "List due tasks, reminders and cases, earliest first"),
	)
}

func (s *Server) reportRoutes() []route {
	r, files := s.cfg.Reports, mediaTypes(reports.MediaTypes)
	return withTag("reports",
		newRoute("GET /api/v1/reports", "run_report", staff, app.AuditRead, handleCall(r.Report).withQueryMetrics("report"), "Group, count and sum records"),
		newRoute("GET /api/v1/reports/file", "export_report", staff, app.AuditExport,
			handleCall(r.ReportFile).withMediaTypes(files...), "Export a report to a file"),
		newRoute("GET /api/v1/reports/receivables/file", "export_receivables", staff, app.AuditExport,
			handleCall(r.ReceivablesFile).withMediaTypes(files...), "Export what each customer owed on a day to a file"),
		newRoute("GET /api/v1/reports/saved", "list_saved_reports", staff, app.AuditRead,
			handleRead("list", reports.ListSavedReports), "List your saved reports and the shared ones"),
		newRoute("GET /api/v1/reports/mail", "report_mail_status", staff, app.AuditRead,
			handleCall(reports.MailStatus), "Check whether this node can send scheduled reports"),
		newRoute("GET /api/v1/dashboards", "list_dashboards", staff, app.AuditRead,
			handleRead("list", reports.Dashboards), "List your dashboards and the shared ones"),
		newRoute("GET /api/v1/dashboards/{id}", "run_dashboard", staff, app.AuditRead,
			handleCall(r.Dashboard).withQueryMetrics("report"), "Get a dashboard with the results of its reports"),
		newRoute("GET /api/v1/dashboards/{id}/file", "export_dashboard", staff, app.AuditExport,
			handleCall(r.DashboardFile).withMediaTypes(files...), "Export a dashboard to a file"),
	)
}

func (s *Server) accountRoutes() []route {
	a := s.cfg.Accounts
	signInOnly := func(h handler) handler {
		return h.onlyIf(a.Authenticator != nil, "sign in", "a node that has sign-in enabled")
	}
	return withTag("access",
		newRoute("POST /api/v1/session", "sign_in", anyone, app.AuditSignIn,
			signInOnly(handle(s.signIn)), "Sign in with a password, a passkey or an invitation", created),
		newRoute("POST /api/v1/session/passkey", "begin_passkey", anyone, app.AuditSignIn,
			signInOnly(handle(s.beginPasskey)), "Get the challenge for signing in with a passkey"),
		newRoute("POST /api/v1/session/setup", "set_up", anyone, app.AuditSignIn,
			handleNoResult(s.setUp).onlyIf(a.Setup != nil, "set up", "a master"),
			"Create the first admin with the secret of the setup link"),
		newRoute("POST /api/v1/session/unlock", "unlock_keys", anyone, app.AuditSignIn,
			handleNoResult(s.unlock).onlyIf(s.cfg.Unlocker != nil, "unlock keys", "a replica"),
			"Unlock the keys of a replica that restarted offline"),
		newRoute("POST /api/v1/session/password-reset", "request_password_reset", anyone, app.AuditSignIn,
			signInOnly(handleNoResult(s.requestPasswordReset)), "Request a password reset link by email"),
		newRoute("GET /api/v1/session", "get_session", staffPendingMFA, app.AuditRead, handle(s.showSession), "Get the session of this request", whileLocked),
		newRoute("DELETE /api/v1/session", "sign_out", staffPendingMFA, app.AuditSignIn, handleNoResult(s.signOut), "Sign out", whileLocked),
		newRoute("POST /api/v1/session/confirm", "confirm_session", staffPendingMFA, app.AuditSession,
			handle(s.reauthenticate), "Reauthenticate, as required for exports and administration",
			whileLocked, hashesPassword),
		newRoute("GET /api/v1/sessions", "list_sessions", staff, app.AuditRead,
			handleCall(a.Sessions), "List sessions at this node: all for an administrator, otherwise your own", whileDrained),
		newRoute("DELETE /api/v1/sessions/{id}", "end_session", staff, app.AuditSession, handleCall(a.EndSession), "End a session", whileDrained),
		newRoute("GET /api/v1/delegation", "get_delegation", userManagers, app.AuditRead,
			handleRead("list", accounts.Delegation), "List the roles and users that you may manage at your site"),
		newRoute("GET /api/v1/sign-ins", "list_sign_ins", admins, app.AuditRead,
			handleCall(a.SignIns), "List how each user signs in, and when they last used this node"),
		newRoute("GET /api/v1/credentials", "list_credentials", staffPendingMFA, app.AuditRead, handleCall(a.Credentials), "List your credentials"),
		newRoute("POST /api/v1/credentials", "add_credential", staffPendingMFA, app.AuditAction,
			handle(s.addCredential), "Add a password, a passkey or an authenticator app", created, hashesPassword),
		newRoute("POST /api/v1/credentials/begin", "begin_credential", staffPendingMFA, app.AuditAction,
			handle(s.beginCredential), "Start adding a passkey or an authenticator app"),
		newRoute("DELETE /api/v1/credentials/{id}", "remove_credential", staff, app.AuditAction,
			handleNoResult(s.removeCredential), "Remove one of your credentials"),
		newRoute("POST /api/v1/user/{id}/password", "set_password", userManagers, app.AuditAction,
			signInOnly(handleCall(a.SetPassword)), "Set a user's password", needsRecentLogin, hashesPassword),
		newRoute("POST /api/v1/user/{id}/invitation", "invite_user", userManagers, app.AuditAction,
			signInOnly(handleCall(a.Invite)), "Create an invitation link that lets a user set a password",
			created, needsRecentLogin),
		newRoute("POST /api/v1/user/{id}/sign-out", "sign_out_user", admins, app.AuditAction,
			signInOnly(handleCall(a.SignOut)), "Sign a user out at every node"),
		newRoute("GET /api/v1/user/{id}/permissions", "explain_permissions", admins, app.AuditRead,
			handleRead("point", accounts.Explain), "Explain what a user may do with a record"),
		newRoute("GET /api/v1/user/{id}/work", "list_user_work", userManagers, app.AuditRead,
			handleRead("list", reassign.Plan), "Count a user's open work, and plan its reassignment"),
		newRoute("POST /api/v1/user/{id}/token", "create_user_token", admins, app.AuditAction,
			handleCall(a.CreateToken("user")), "Create a user's token for this node", created, needsRecentLogin),
		newRoute("DELETE /api/v1/user/{id}/token", "revoke_user_token", admins, app.AuditAction,
			handleCall(a.RevokeToken("user")), "Revoke a user's token for this node"),
		newRoute("POST /api/v1/contact/{id}/token", "create_customer_token", admins, app.AuditAction,
			handleCall(a.CreateToken("contact")), "Create a customer's token for this node", created),
		newRoute("DELETE /api/v1/contact/{id}/token", "revoke_customer_token", admins, app.AuditAction,
			handleCall(a.RevokeToken("contact")), "Revoke a customer's token for this node"),
		newRoute("POST /api/v1/contact/{id}/invitation", "invite_customer", staff, app.AuditAction,
			handleCall(a.InviteCustomer), "Invite a contact to the portal", created),
		newRoute("POST /api/v1/break-glass", "request_break_glass", staff, app.AuditAction,
			handleCall(accounts.RequestBreakGlass), "Request break-glass access: a role for at most an hour",
			created, supportsWait, idempotent),
		newRoute("POST /api/v1/break-glass/{id}/approve", "approve_break_glass", staff, app.AuditAction,
			handleCall(accounts.ApproveBreakGlass), "Approve another user's break-glass access", supportsWait, idempotent),
		newRoute("POST /api/v1/break-glass/{id}/end", "end_break_glass", staff, app.AuditAction,
			handleCall(accounts.EndBreakGlass), "End break-glass access early", supportsWait, idempotent),
	)
}

// portalOnlyRoutes returns the routes that exist only in the portal.
func (s *Server) portalOnlyRoutes() []route {
	sessions := customerSessions{s.cfg.Accounts, s.cookies}
	routes := withTag("portal",
		newRoute("GET /api/v1/about", "portal_about", anyone, app.AuditDenials, handleNoInput(s.aboutPortal), "Get the name, logo and color of the portal"),
		newRoute("POST /api/v1/link", "portal_request_link", anyone, app.AuditSignIn, handleNoResult(sessions.requestLink), "Request a sign-in link by email"),
		newRoute("POST /api/v1/session", "portal_sign_in", anyone, app.AuditSignIn, handle(sessions.signIn), "Sign in with a link or a password", created),
		newRoute("GET /api/v1/session", "portal_get_session", staffAndCustomers, app.AuditRead, handle(sessions.show), "Get the customer who is signed in"),
		newRoute("DELETE /api/v1/session", "portal_sign_out", staffAndCustomers, app.AuditSignIn, handleNoResult(sessions.signOut), "Sign out"),
		newRoute("POST /api/v1/password", "portal_set_password", staffAndCustomers, app.AuditAction,
			handleNoResult(sessions.setPassword), "Set your password"),
	)
	routes = append(routes, conversationRoutes()...)
	for i := range routes {
		routes[i].prefix = portalPath
	}
	return routes
}

func (s *Server) privacyRoutes() []route {
	return withTag("privacy",
		newRoute("GET /api/v1/privacy/find", "find_person", staff, app.AuditRead,
			handleRead("search", privacy.FindPerson), "Find the contacts and leads that match a person"),
		newRoute("GET /api/v1/privacy/export", "export_person", staff, app.AuditExport,
			handleRead("search", privacy.Export), "Export all data about a person", noDeadline),
		newRoute("POST /api/v1/privacy/erase", "erase_person", staff, app.AuditAction,
			handleCall(privacy.Erase), "Erase a person at every node, or preview the erasure", noDeadline, idempotent),
		newRoute("GET /api/v1/privacy/receipt", "get_erasure_receipt", staff, app.AuditRead,
			handleRead("point", privacy.Receipt(s.cfg.Sign)), "Get the signed receipt of an erasure"),
		newRoute("GET /api/v1/privacy/retention", "preview_retention", staff, app.AuditRead,
			handleRead("search", privacy.PreviewRetention), "Preview what each retention rule would do now", noDeadline),
		newRoute("GET /api/v1/audit", "list_audit", staff, app.AuditRead,
			handleRead("list", privacy.ListAudit), "List audit events, newest first; at a master, those of all nodes", whileDrained),
		newRoute("GET /api/v1/audit/export", "export_audit", staff, app.AuditExport,
			handleStream(exportAudit, mediaJSONLines), "Export the audit log; at a master, those of all nodes", whileDrained),
		newRoute("GET /api/v1/audit/verify", "verify_audit", staff, app.AuditRead,
			handleCall(privacy.VerifyAudit(s.cfg.VerifyAudit)), "Verify the audit logs at this node", whileDrained, noDeadline),
		newRoute("GET /api/v1/anomalies", "list_read_volumes", admins, app.AuditRead,
			handleCall(privacy.ReadVolumes), "List how many records each user has read in this hour"),
		newRoute("POST /api/v1/anomalies/{actor}/unblock", "unblock_actor", admins, app.AuditAction,
			handleCall(privacy.Unblock), "Unblock a user who has exceeded the hourly read quota"),
	)
}

// withTag sets the OpenAPI tag of routes and returns them.
func withTag(tag string, routes ...route) []route {
	for i := range routes {
		routes[i].tag = tag
	}
	return routes
}

func mediaTypes(byFormat map[string]string) []string {
	return slices.Compact(slices.Sorted(maps.Values(byFormat)))
}

// cachedBySchema returns a use case whose result, of type T, depends only on the caller's schema. It
// caches the result on that schema.
func cachedBySchema[T any](build func(*crm.Schema) any) func(*app.Reader, app.None) (app.JSON[T], error) {
	type document struct {
		body []byte
		etag string // not the schema version, which ignores roles and the names of settings
		err  error
	}
	key := new(document)
	encode := func(schema *crm.Schema) any {
		body, err := json.Marshal(build(schema))
		hash := fnv.New64a()
		hash.Write(body)
		return &document{body, "s" + strconv.FormatUint(hash.Sum64(), 36), err}
	}
	return func(rd *app.Reader, _ app.None) (app.JSON[T], error) {
		schema := rd.Schema()
		if access.IsCustomer(rd.Caller.Actor) { // the options would reveal the terms that other customers get
			schema = schema.WithSettings(nil)
		}
		d := schema.Compiled(key, encode).(*document)
		if d.err != nil {
			return nil, d.err
		}
		rd.ETag = d.etag
		return append(rd.Buffer, d.body...), nil
	}
}
