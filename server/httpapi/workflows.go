package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/workflow"
)

// workflowRoutes returns the routes for workflows. Users reach their runs at every node, but only masters manage them.
func workflowRoutes(cfg *Config) []route {
	engine := cfg.Workflows
	routes := []route{
		newRoute("POST /api/v1/workflows", "save_workflow", admins, app.AuditAction,
			handleCall(engine.Save), "Create a workflow or save its next version", needsRecentLogin),
		newRoute("DELETE /api/v1/workflows/{name}", "remove_workflow", admins, app.AuditAction,
			handleCall(workflow.Remove), "Remove a workflow with its versions and runs"),
		newRoute("GET /api/v1/workflows/{name}/yaml", "export_workflow", admins, app.AuditRead, handleCall(workflow.Export), "Get a definition as YAML"),
		newRoute("GET /api/v1/workflows/{name}/versions", "list_workflow_versions", admins, app.AuditRead,
			handleCall(workflow.Versions), "List the versions of a workflow, latest first"),
		newRoute("POST /api/v1/workflows/{name}/enable", "enable_workflow", admins, app.AuditAction,
			handleCall(engine.Enable), "Let future changes start a workflow"),
		newRoute("POST /api/v1/workflows/{name}/disable", "disable_workflow", admins, app.AuditAction,
			handleCall(workflow.Disable), "Prevent new runs of a workflow"),
		newRoute("POST /api/v1/workflows/{name}/stop", "stop_workflow", admins, app.AuditAction,
			handleCall(workflow.Stop), "Disable a workflow and stop its runs"),
		newRoute("GET /api/v1/workflows/{name}/runs", "list_workflow_runs", admins, app.AuditRead,
			handleCall(workflow.Runs), "List the runs of a workflow, latest first"),
		newRoute("POST /api/v1/workflow-runs/dry-run", "dry_run_workflow", admins, app.AuditRead,
			handleCall(engine.DryRun), "Show what a definition would do to a record"),
		newRoute("POST /api/v1/workflow-runs/{run}/stop", "stop_workflow_run", admins, app.AuditAction, handleCall(workflow.StopRun), "Stop a run"),
	}
	for i := range routes {
		routes[i].handler = routes[i].onlyIf(cfg.App.Env().Master && engine != nil, "manage workflows", "a master")
	}
	return withTag("workflows", append(routes,
		newRoute("GET /api/v1/workflows", "list_workflows", admins, app.AuditRead, handleCall(workflow.List), "List workflows"),
		newRoute("GET /api/v1/workflows/{name}", "get_workflow", admins, app.AuditRead, handleCall(workflow.Get), "Get a workflow"),
		newRoute("GET /api/v1/workflow-templates", "list_workflow_templates", admins, app.AuditRead,
			handleCall(workflow.Templates), "List the built-in workflow templates"),
		newRoute("GET /api/v1/workflow-runs", "record_workflows", staff, app.AuditRead,
			handleCall(workflow.ForRecord), "List the workflow buttons and runs of a record"),
		newRoute("POST /api/v1/workflows/{name}/start", "start_workflow", staff, app.AuditEdit,
			handleCall(workflow.Start), "Press a workflow's button on a record"),
		newRoute("POST /api/v1/workflow-runs/{run}/decision", "decide_workflow_approval", staff, app.AuditEdit,
			handleCall(workflow.Decide), "Approve or reject a request"),
	)...)
}
