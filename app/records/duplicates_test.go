package records

import (
	"context"
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Comparing all records is slow and holds a read transaction open, so it must stop when the request is
// canceled.
func TestUntilCanceled_StopsOnCancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	readCount := 0
	endlessRecords := func(yield func(*crm.Record, error) bool) {
		for yield(&crm.Record{}, nil) {
			readCount++
		}
	}
	var err error
	for _, err = range untilCanceled(ctx, endlessRecords) {
		cancel()
	}
	if readCount != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("read %d more records with error %v, want 1 and context.Canceled", readCount, err)
	}
}
