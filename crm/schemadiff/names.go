package schemadiff

import "slices"

// reservedNames lists the first URL path segments that the API and the web app use besides entity names.
// An entity with such a name would be unreachable. Some are for future pages.
var reservedNames = []string{
	"admin", "agenda", "app", "reviews", "audit", "backup", "recycle-bin", "call", "changes", "check", "credentials",
	"dashboards", "delegation", "desk", "discovery", "duplicates", "events", "break-glass",
	"export", "favorites", "faxes", "fleet", "follows", "gallery", "help", "home", "import", "anomalies", "jobs", "keys",
	"letters", "lookup", "mutations", "new", "nodes", "notifications", "outbox", "privacy", "placement", "plugins",
	"portal", "mass-updates", "raft", "recovery", "reports", "rules", "schema", "search", "session", "sessions",
	"settings", "sign-ins", "signin", "sites", "status", "tags", "territories", "tokens", "undo", "updates", "views", "wan",
	"calls", "channel-refusals", "phone-lines", "sender-candidates", "web-forms",
	"job-queue", "webhooks", "mirror", "workflows", "workflow-runs", "workflow-templates",
	"emails", "mailboxes", "mail-server", "mail-providers", "company-settings",
	"analytics", "insights",
}

// Reserved reports whether the API or the app uses word as a first path segment, so that a new entity
// cannot have that name.
func Reserved(word string) bool { return slices.Contains(reservedNames, word) }
