package syncserver_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

func TestUpload_CoversReportedEdits(t *testing.T) {
	const start, watched = 1_700_000_000_000, crm.Rev(15)
	type report struct {
		arrived, end crm.Seq
		second       int64
		covers       bool
	}
	for name, reports := range map[string][]report{
		"keeps up":    {{15, 0, 0, true}},
		"long gaps":   {{10, 90, 0, false}, {20, 90, 3600, false}, {89, 90, 7200, false}, {90, 0, 7201, true}},
		"never empty": {{10, 20, 0, false}, {15, 25, 1, false}, {20, 30, 2, false}, {30, 40, 3, true}, {31, 900, 4, true}},
		"outage":      {{15, 20, 0, false}, {15, 50, 600, false}, {20, 50, 601, false}, {50, 51, 602, true}},
		"lost disk":   {{15, 90, 0, false}, {15, 0, 1, true}},
	} {
		var u syncserver.Upload
		for _, r := range reports {
			if u = u.Next(r.arrived, r.end, crm.Rev(r.arrived), start+1000*r.second); u.Covers(watched) != r.covers {
				t.Errorf("%s: got %+v after %+v", name, u, r)
			}
		}
	}
}
