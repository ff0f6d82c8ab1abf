package httpapi

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/analytics/reference"
)

func referenceRoutes(cfg *Config) []route {
	tables := reference.New(cfg.Analytics.Columns)
	return []route{
		newRoute("GET /api/v1/analytics/reference-tables", "list_reference_tables", staff, app.AuditRead,
			handleCall(tables.List), "List the reference tables and their match rates", scansEntity),
		newRoute("PUT /api/v1/analytics/reference-tables/{name}", "import_reference_table", admins, app.AuditAction,
			handleCall(tables.Import), "Create or replace a reference table from a CSV or XLSX file, at a master",
			noDeadline, parsesUpload),
	}
}
