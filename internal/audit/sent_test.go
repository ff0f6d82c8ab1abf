package audit

import (
	"testing"
	"time"
)

func TestLog_ResendableFrom(t *testing.T) {
	c := newTestCluster(t)
	cfg := c.logConfig(4)
	cfg.KeepSent = 14 * 24 * time.Hour
	before := int64(0)
	for _, step := range []struct{ day, sent, want int64 }{
		{0, 10, 0}, {13, 20, 0}, {14, 30, 10}, {60, 40, 30},
		{61, 15, 15}, {62, 50, 15}, {75, 60, 15}, {76, 70, 50}, // restored masters had only 15
	} {
		cfg.Now = func() time.Time { return start.AddDate(0, 0, int(step.day)) }
		l, err := Open(cfg)
		must(t, err)
		c.write(l, 10)
		offline := l.ResendableFrom()
		if must(t, l.SetSent(step.sent)); offline != before || l.ResendableFrom() != step.want {
			t.Errorf("day %d: got %d and then %d, want %d and %d", step.day, offline, l.ResendableFrom(), before, step.want)
		}
		before = step.want
		must(t, l.Close())
	}
}
