package schemadiff

import "slices"

// taken are the words that begin paths of the API and of the app, beside the names of entities. An
// entity of that name could not be opened. Some are of pages to come.
var taken = []string{
	"admin", "agenda", "app", "attention", "audit", "backup", "bin", "call", "changes", "check", "credentials", "dashboards", "desk", "discovery", "duplicates", "emergencies",
	"export", "favourites", "fleet", "help", "home", "import", "insider", "jobs", "keys", "mutations", "new", "nodes", "outbox", "person", "placement", "portal",
	"mass-updates", "raft", "reports", "rules", "schema", "search", "session", "sessions", "settings", "sign-ins", "signin", "status", "tags", "tokens", "undo", "views", "wan",
}

// Taken reports whether the API or the app has a path that begins with the word, so that no new
// entity can be called that.
func Taken(word string) bool { return slices.Contains(taken, word) }
