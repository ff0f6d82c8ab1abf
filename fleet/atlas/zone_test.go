package atlas

import "testing"

func TestCity_TimeZone(t *testing.T) {
	for name, want := range map[string]string{
		"Lisbon": "Europe/Lisbon", "Funchal": "Atlantic/Madeira", "Kampala": "Africa/Kampala", "Vigo": "Europe/Madrid",
		"Seattle": "America/Los_Angeles", "Dallas": "America/Chicago", "El Paso, US": "America/Denver",
		"Portland, ME": "America/New_York", "Perth, AU": "Australia/Perth", "Lhasa": "Asia/Shanghai",
		"Saratov": "Europe/Saratov", "Barnaul": "Asia/Barnaul", "Kyiv": "Europe/Kyiv",
	} {
		if city, _, err := Find(name, ""); err != nil || city.TimeZone() != want {
			t.Errorf("%s: got %q, %v; want %s", name, city.TimeZone(), err, want)
		}
	}
}
