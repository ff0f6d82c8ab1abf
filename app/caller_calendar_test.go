package app

import (
	"testing"
	"time"
)

func TestFirstWeekday(t *testing.T) {
	for _, tc := range []struct {
		user, request, country string
		want                   time.Weekday
	}{
		{"", "", "", time.Monday},
		{"en-US", "", "", time.Sunday},
		{"en_US", "", "DE", time.Sunday},
		{"en-GB", "en-US", "US", time.Monday},
		{"ar-EG", "", "", time.Saturday},
		{"dv-MV", "", "", time.Friday},
		{"de", "en-US,en;q=0.9", "", time.Monday},
		{"fr", "en-GB,fr-CA;q=0.8", "", time.Sunday},
		{"", "pt-BR,pt;q=0.9", "", time.Sunday},
		{"not a locale", "ar-EG", "", time.Saturday},
		{"ja", "", "", time.Sunday},
		{"en", "", "GB", time.Monday},
		{"", "", "EG", time.Saturday},
		{"", "*", "", time.Monday},
	} {
		if got := firstWeekday([]string{tc.user, tc.request}, tc.country); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestTimeZone_RefusesOtherNames(t *testing.T) {
	for _, name := range []string{"Local", "Oslo", "Europe//Oslo", "./Europe/Oslo", "../zoneinfo/UTC"} {
		if _, err := TimeZone(name); err == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}
