package server_test

import (
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestReportColumns_AreLoadedAtStart(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, replica := newPair(t)
		servertest.Eventually(t, func() error {
			_, err := replica.Client.Records().Create(t.Context(), "account", api.Fields{"name": "Acme"}, 0)
			return err
		})
		for _, n := range []*servertest.Node{replica, master} {
			report := func() error {
				result, _, err := n.Client.Reports().Run(t.Context(), api.ReportQuery{Entity: "account", Group: "name", Measure: "count"})
				if err == nil && len(result.Rows) != 1 {
					err = errors.New("the report lacks the account")
				}
				return err
			}
			servertest.Eventually(t, report)
			servertest.Eventually(t, func() error { _, err := os.Stat(n.Settings.Path("columns.json")); return err })
			n.Stop()

			n = servertest.Start(t, n.Settings)
			servertest.Eventually(t, func() error {
				if n.Reports().CacheStats().Bytes == 0 {
					return errors.New("no columns are loaded")
				}
				return nil
			})
			scans := n.Reports().CacheStats().Scans
			servertest.Eventually(t, report)
			if got := n.Reports().CacheStats().Scans - scans; got != 0 {
				t.Errorf("%s: the first report scanned %d entities, want 0", n.Identity().Role, got)
			}
		}
	})
}
