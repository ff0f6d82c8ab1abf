package httpapi

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"runtime/pprof"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// MaxProfile bounds how long the processor is watched.
const MaxProfile = 5 * time.Minute

// profile answers GET /api/v1/status/profile?kind=&duration= in the format of pprof, which has names of functions
// and counts, and nothing of what is in memory.
func profile(w http.ResponseWriter, r *http.Request, _ Caller) error {
	q, err := readParams(r, "kind", "duration")
	if err != nil {
		return err
	}
	var b bytes.Buffer
	switch kind := q.text("kind"); kind {
	case "goroutine", "heap":
		err = pprof.Lookup(kind).WriteTo(&b, 0)
	case "cpu":
		unhurried(w)
		err = profileCPU(r.Context(), &b, q.text("duration"))
	default:
		err = app.Invalid("kind", "%q is not cpu, goroutine or heap", app.Truncate(kind))
	}
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, err = b.WriteTo(w)
	return err
}

func profileCPU(ctx context.Context, w io.Writer, duration string) error {
	d, err := time.ParseDuration(duration)
	if err != nil || d <= 0 || d > MaxProfile {
		return app.Invalid("duration", "%q is not a time such as 10s, and at most %s", app.Truncate(duration), MaxProfile)
	}
	if err := pprof.StartCPUProfile(w); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "profile", Item: "cpu", Message: "another profile is being taken; wait until it has ended", Err: err}
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
