// Package grafana embeds the Grafana dashboards. The program in gen builds the JSON files with
// Grafana's Foundation SDK, which is too large to link into tradepost.
package grafana

import "embed"

//go:generate go run -tags grafana ./gen

//go:embed *.json
var files embed.FS

// A Dashboard is one page for Grafana.
type Dashboard struct {
	Name  string // on the command line, in the file name and in the uid
	Title string
	About string
}

// Dashboards returns the five dashboards: fleet, site, masters, wan and crm.
func Dashboards() []Dashboard {
	return []Dashboard{
		{Name: "fleet", Title: "Fleet", About: "Is every site served and up to date? Begin here."},
		{Name: "site", Title: "Site", About: "What people at one site meet, and why."},
		{Name: "masters", Title: "Masters", About: "Quorum, the Raft log, the feed and backups."},
		{Name: "wan", Title: "WAN and placement", About: "The lines between sites, and whether the plan holds."},
		{Name: "crm", Title: "CRM work", About: "What people and programs do, what waits for them, and who reads how much."},
	}
}

// File returns the name of the dashboard's JSON file.
func (d Dashboard) File() string { return "tradepost-" + d.Name + ".json" }

// JSON returns the dashboard for import or provisioning. The data source and the job are selected
// on the page. It panics if d is not one of [Dashboards].
func (d Dashboard) JSON() []byte {
	b, err := files.ReadFile(d.File())
	if err != nil {
		panic(err)
	}
	return b
}
