// Package grafana embeds the Grafana dashboards. The program in gen builds the JSON files with
// Grafana's Foundation SDK, which is too large to link into tradepost.
package grafana

import "embed"

//go:generate go run -tags grafana ./gen

//go:embed *.json
var files embed.FS

// A Dashboard is one Grafana dashboard.
type Dashboard struct {
	Name        string // used in the file name and in the UID
	Title       string
	Description string
}

// Dashboards returns the five dashboards: fleet, site, masters, wan and crm.
func Dashboards() []Dashboard {
	return []Dashboard{
		{Name: "fleet", Title: "Fleet", Description: "Availability and replication status of all sites. Start here."},
		{Name: "site", Title: "Site", Description: "Request rate, errors, latency and resource usage at one site."},
		{Name: "masters", Title: "Masters", Description: "Quorum, the Raft log, the feed and backups."},
		{Name: "wan", Title: "WAN and placement", Description: "WAN link quality between sites, and drift from the placement plan."},
		{Name: "crm", Title: "CRM activity", Description: "User and API activity, the review queue, and data access."},
	}
}

// FileName returns the name of the dashboard's JSON file.
func (d Dashboard) FileName() string { return "tradepost-" + d.Name + ".json" }

// JSON returns the dashboard's definition, for import or provisioning. The user selects the data source
// and the Prometheus job on the dashboard itself. JSON panics if d is not one of [Dashboards].
func (d Dashboard) JSON() []byte {
	b, err := files.ReadFile(d.FileName())
	if err != nil {
		panic(err)
	}
	return b
}
