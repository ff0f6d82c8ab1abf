package server

import (
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestReportColumns_AreLoadedAtStart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, replica := newPair(t)
		eventually(t, func() error {
			_, err := replica.api.Records().Create(t.Context(), "account", api.Fields{"name": "Acme"}, 0)
			return err
		})
		for _, n := range []*testNode{replica, master} {
			report := func() error {
				result, _, err := n.api.Reports().Run(t.Context(), api.ReportQuery{Entity: "account", Group: "name", Measure: "count"})
				if err == nil && len(result.Rows) != 1 {
					err = errors.New("the report lacks the account")
				}
				return err
			}
			eventually(t, report)
			eventually(t, func() error { _, err := os.Stat(n.settings.Path("columns.json")); return err })
			n.stop()

			n = startNode(t, n.settings)
			eventually(t, func() error {
				if n.reports.CacheStats().Bytes == 0 {
					return errors.New("no columns are loaded")
				}
				return nil
			})
			scans := n.reports.CacheStats().Scans
			eventually(t, report)
			if got := n.reports.CacheStats().Scans - scans; got != 0 {
				t.Errorf("%s: the first report scanned %d entities, want 0", n.id.Role, got)
			}
		}
	})
}
