package monitoring

import "testing"

func TestScoped(t *testing.T) {
	got := scoped(`up * on (instance) group_left rate(tradepost_backup_total{line="up"}[1m])`)
	if got != `up{job="$job",instance=~"$instance"} * on (instance) group_left rate(tradepost_backup_total{job="$job",instance=~"$instance",line="up"}[1m])` {
		t.Error(got)
	}
}
