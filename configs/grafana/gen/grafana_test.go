//go:build grafana

package main

import (
	"bytes"
	"testing"

	"github.com/tradepost-crm/tradepost/configs/grafana"
)

func TestFilesAreCurrent(t *testing.T) {
	for _, d := range grafana.Dashboards() {
		if len(pages[d.Name].rows) == 0 {
			t.Errorf("dashboard %s has no panels", d.Name)
		}
		if want, err := render(d); err != nil {
			t.Error(err)
		} else if !bytes.Equal(d.JSON(), want) {
			t.Errorf("%s is out of date: run go generate ./configs/grafana", d.FileName())
		}
	}
}

func TestScoped(t *testing.T) {
	got := scoped(`up * on (instance) group_left rate(tradepost_backup_total{wan="online"}[1m])`)
	const want = `up{job="$job",instance=~"$instance"} * on (instance) group_left ` +
		`rate(tradepost_backup_total{job="$job",instance=~"$instance",wan="online"}[1m])`
	if got != want {
		t.Errorf("scoped = %s, want job and instance matchers in each selector", got)
	}
}
