package api

// SiteSettings are the optional settings of a site. A setting that is omitted keeps its value, and an empty
// string clears it.
type SiteSettings struct {
	City          *string   `json:"city,omitempty"`
	Country       *string   `json:"country,omitempty"`
	Language      *string   `json:"language,omitempty"`       // BCP 47 tag
	TimeZone      *string   `json:"time_zone,omitempty"`      // IANA name
	HomeTerritory *string   `json:"home_territory,omitempty"` // code of the territory for new records that belong to no account
	LeaseHours    *int      `json:"lease_hours,omitempty"`    // 1 to 1440
	FileCacheMB   *int      `json:"file_cache_mb,omitempty"`  // download files on demand and keep this many MiB; 0: prefetch all
	FileRateKbps  *int      `json:"file_rate_kbps,omitempty"` // limit for files in each direction, in kbit/s; 0: none
	SignInFor     *[]string `json:"signin_for,omitempty"`     // names of the sites whose users may also sign in at this site

	DelegatedRoles *[]string `json:"delegated_roles,omitempty"` // the roles that the site's managers may assign
}

// A Delegation says what a site manager may manage. For an administrator, it lists only the roles that can be delegated.
type Delegation struct {
	Site  string   `json:"site,omitempty"`
	Roles []string `json:"roles"`
	Users []string `json:"users"` // IDs of the site's users who have no other role and no other sign-in site
}

// A NewSite is a site to add to the cluster.
type NewSite struct {
	Name        string   `json:"name"`
	Territories []string `json:"territories,omitempty"` // codes of the territories to replicate to it
	SiteSettings
}

// A SiteChange changes the settings and the territories of a site.
type SiteChange struct {
	Grant  []string `json:"grant,omitempty"`  // codes of the territories to replicate to the site
	Revoke []string `json:"revoke,omitempty"` // codes of the territories to purge from it
	SiteSettings
}

// A NewTerritory is a territory to add to the cluster.
type NewTerritory struct {
	Code string `json:"code"`
	Name string `json:"name"`
}

// A TerritoryChange renames a territory. Its code never changes.
type TerritoryChange struct {
	Name string `json:"name"`
}
