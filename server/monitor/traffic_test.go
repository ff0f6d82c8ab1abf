package monitor

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/traffic"
)

func TestTrafficLog_KeepsAMonthOfDays(t *testing.T) {
	l := trafficLog{Counter: new(traffic.Counter)}
	dial := l.Dialer(func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed })
	var days []api.TrafficDay
	for hour := range 40 * 24 {
		_, _ = dial(t.Context(), "") // a SYN of 60 bytes
		days = l.update(time.Date(2026, 3, 1, hour, 0, 0, 0, time.UTC))
	}
	if want := (api.TrafficDay{Date: "2026-03-10", Sent: 24 * 60}); len(days) != 31 || days[0] != want {
		t.Errorf("got %d days from %+v, want 31 from %+v", len(days), days[0], want)
	}
}
