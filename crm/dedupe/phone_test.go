package dedupe

import "testing"

func TestSamePhone(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"+1 212 555 0166", "+1 (212) 555-0166", true},
		{"+1 212 555 0166", "(212) 555-0166", true},
		{"+1 212 555 0166 x1", "+12125550166 ext. 1", true},
		{"+1 212 555 0166", "+1 312 555 0166", false},
		{"+1 212 555 0166", "(312) 555-0166", false},
		{"+1 212 555 0166 x1", "+1 212 555 0166 x2", false},
		{"+49 30 901820", "+43 30 901820", false},
		{"112", "112", false},
	} {
		if SamePhone(c.a, c.b) != c.want || SamePhone(c.b, c.a) != c.want {
			t.Errorf("SamePhone(%q, %q) is not %v", c.a, c.b, c.want)
		}
	}
}
