package syncproto

import "testing"

func TestOffsets_UsesFastestRoundTrip(t *testing.T) {
	var o OffsetEstimator
	o.SetInitial(7000)
	if got := o.EstimateMillis(); got != 7000 {
		t.Errorf("EstimateMillis() without samples = %d, want 7000", got)
	}
	o.AddSample(-200e6, 90e6)
	o.AddSample(-100e6, 30e6)
	o.AddSample(-300e6, 120e6)
	if got := o.EstimateMillis(); got != -100 {
		t.Errorf("EstimateMillis() = %d, want -100", got)
	}
}
