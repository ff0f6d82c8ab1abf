package httpapi

import "github.com/tradepost-crm/tradepost/app"

// pluginRoutes returns the routes for plug-ins. Every node runs them, but only a master changes them.
func pluginRoutes(cfg *Config) []route {
	host := cfg.Plugins
	atMaster := func(h handler) handler { return h.onlyIf(cfg.App.Env().Master, "manage plug-ins", "a master") }
	routes := withTag("plugins",
		newRoute("GET /api/v1/plugins", "list_plugins", staff, app.AuditRead, handleRead("", host.List), "List plug-ins"),
		newRoute("POST /api/v1/plugins", "install_plugin", admins, app.AuditAction,
			atMaster(handleCall(host.Install)), "Install or upgrade a plug-in from its package",
			needsRecentLogin, noDeadline),
		newRoute("PATCH /api/v1/plugins/{name}", "change_plugin", admins, app.AuditAction, atMaster(handleCall(host.Update)), "Enable or disable a plug-in"),
		newRoute("DELETE /api/v1/plugins/{name}", "remove_plugin", admins, app.AuditAction,
			atMaster(handleCall(host.Remove)), "Remove a plug-in and keep its data"),
		newRoute("POST /api/v1/plugins/{name}/actions/{action}/{entity}/{id}", "run_plugin_action", staff, app.AuditEdit,
			handleCall(host.RunAction), "Run a plug-in's action on a record"),
		newRoute("GET /api/v1/plugins/{name}/panels/{panel}/{entity}/{id}", "get_plugin_panel", staff, app.AuditRead,
			handleCall(host.Panel), "Get a plug-in's panel for a record"),
	)
	for i := range routes {
		routes[i].handler = routes[i].onlyIf(host != nil, "use plug-ins", "another node")
	}
	return routes
}
