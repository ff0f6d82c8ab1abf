package catalog

import "github.com/tradepost-crm/tradepost/crm"

// team is a group of users, for the access level "team" and for shares.
func team() *crm.Entity {
	e := asSetting(&crm.Entity{ID: Team, Name: "team", Label: "Team", Plural: "Teams",
		Home: crm.HomeShared, Scope: crm.ScopeCompany, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("Legacy ID"),
			owner(),
			text(18, "name", "Name", required, unique, ignoreCase, searchable, maxBytes(120), alias("Team name")),
			text(19, "description", "Description", maxBytes(1000)),
		}})
	return e.Declare(crm.SettingProperties{KeysNotReused: true})
}

// user is a staff member. Users are replicated to every site.
func user() *crm.Entity {
	setByDecision := func(f *crm.Field) { f.ReadOnly = true }
	return &crm.Entity{ID: User, Name: "user", Label: "User", Plural: "Users", Home: crm.HomeShared, Scope: crm.ScopeSite, Title: []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"site", "name"}}},
		Fields: []*crm.Field{
			externalID("UserId", "EmployeeID", "employeeNumber", "Legacy ID"),
			owner("Manager", "ReportsTo", "ManagerId"),
			email(18, "email", "Email", required, unique, searchable, alias("Email address", "Login")),
			text(19, "name", "Name", required, indexed, searchable, maxBytes(255), alias("Full name", "User", "User name", "Sales agent", "Agent")),
			yesNo(20, "active", "Active", defaultValue("true"), alias("IsActive", "Enabled")),
			text(21, "site", "Site", lookup(crm.LookupSite), indexed, maxBytes(80), alias("Branch")),
			text(22, "title", "Title", maxBytes(120), alias("Job title", "Position")),
			text(23, "time_zone", "Time zone", maxBytes(64), alias("TimeZoneSidKey", "TZ")),
			text(24, "locale", "Language", maxBytes(35), alias("LocaleSidKey", "LanguageLocaleKey", "Lang")),
			phone(25, "phone", "Phone", searchable, alias("Phone number", "Telephone", "Work phone")),
			text(26, "department", "Department", maxBytes(120), alias("Dept")),
			text(27, "clock_changes", "Time zone transitions", maxBytes(8<<10)),
			choices(28, "roles", "Roles", alias("Role", "Profile", "Profile.Name", "Permission sets")),
			setting(29, "team", "Team", "team", alias("Sales team", "Group")),
			instant(30, "signed_out", "Sessions revoked at", declare(crm.FieldProperties{Monotonic: true})),
			choices(31, "signin_sites", "Other sign-in sites", indexed),
			text(crm.UserSessionGeneration, "session_generation", "Session generation", setByDecision),
			text(crm.UserCredentialGeneration, "credential_generation", "Credential generation", setByDecision),
			text(90, "signature", "Email signature", maxBytes(4<<10)), // HTML
			choices(120, "former_emails", "Former email addresses", indexed, setByDecision),
			link(185, "successor", "Successor", "user"), // receives new work while the user is deactivated
		}}
}
