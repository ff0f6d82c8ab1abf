package syncserver

import "testing"

func TestOffsets_UsesFastestRoundTrip(t *testing.T) {
	var o offsetEstimator
	o.setInitial(7000)
	if got := o.estimateMillis(); got != 7000 {
		t.Errorf("estimateMillis() without samples = %d, want 7000", got)
	}
	o.addSample(-200e6, 90e6)
	o.addSample(-100e6, 30e6)
	o.addSample(-300e6, 120e6)
	if got := o.estimateMillis(); got != -100 {
		t.Errorf("estimateMillis() = %d, want -100", got)
	}
}
