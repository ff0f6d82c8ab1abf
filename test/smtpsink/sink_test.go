package smtpsink

import "testing"

// A test that sends no email can end before the server has started to accept connections.
func TestSink_StopsRightAfterStart(t *testing.T) {
	for range 20 {
		t.Run("unused", func(t *testing.T) { New(t, nil, false, nil) })
	}
}
