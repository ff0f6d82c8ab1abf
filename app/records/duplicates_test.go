package records

import (
	"context"
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A comparison of all records takes long, and holds the pages that it reads.
func TestUntil_EndsWhenNobodyWaits(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	read := 0
	all := func(yield func(*crm.Record, error) bool) {
		for yield(&crm.Record{}, nil) {
			read++
		}
	}
	var err error
	for _, err = range until(ctx, all) {
		cancel()
	}
	if read != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d records after the first, %v", read, err)
	}
}
