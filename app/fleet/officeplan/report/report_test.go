package report

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
)

func TestRender(t *testing.T) {
	for _, rows := range []string{"Omaha,5", "Tokyo,50\nLos Angeles,40\nAuckland,1", "Lisbon,120\nPorto,18\nMadrid,45\nLondon,60\nNew York,80\nSydney,14"} {
		list, err := officeplan.Read([]byte("city,people,<script>\n"+rows), "EUR")
		if err != nil {
			t.Fatal(err)
		}
		p, err := officeplan.Make(t.Context(), list, officeplan.Defaults())
		if err != nil {
			t.Fatal(err)
		}
		page, err := Render(p, "<script>.csv", time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		bad := regexp.MustCompile(`<script|src=|href=|url\(|NaN|Inf\b|ZgotmplZ`).Find(page)
		if bad != nil || !strings.Contains(string(page), p.Recommendation()) {
			t.Errorf("%q: the page contains %q or lacks the recommendation", rows, bad)
		}
		if !strings.Contains(string(page), "<td>yes<td>all data and the CA key") {
			t.Errorf("%q: the page does not say what the head office holds", rows)
		}
		m := drawMap(p)
		if len(m.Labels) != len(p.Offices) || m.Land == "" {
			t.Errorf("%q: got labels %v and %d bytes of land", rows, m.Labels, len(m.Land))
		}
		for _, marker := range m.Markers {
			if marker.X < 0 || marker.X > mapWidth || marker.Y < 0 || marker.Y > mapHeight {
				t.Errorf("%+v is off the map", marker)
			}
		}
	}
}
