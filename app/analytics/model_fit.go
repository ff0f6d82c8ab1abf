package analytics

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxFitsKept     = 30  // in a model's history
	maxFitTextBytes = 400 // of a fit's note or error
)

// FitTask fits the models that are due, one at a time.
func (s *Service) FitTask() queue.Task {
	running := semaphore.NewWeighted(1)
	return queue.Task{Kind: "model_fit", Serial: true, NewScanner: func() queue.Scanner { return s.scanModels },
		Run: func(ctx context.Context, a *queue.Attempt) error {
			if err := running.Acquire(ctx, 1); err != nil {
				return err
			}
			defer running.Release(1)
			return s.runFit(ctx, a)
		}}
}

func (s *Service) scanModels(ctx context.Context, c *app.Call) (work []queue.Work, err error) {
	now := c.App.Now()
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		models, err := s.models.all(rd)
		for _, m := range models {
			if m.Pending || m.NextFit != nil && !now.Before(*m.NextFit) {
				// With the date in the key, a canceled job is queued again on the next day.
				key := fmt.Sprintf("%s/%d/%s", m.record.ID, m.record.Stamp.Rev, now.UTC().Format(time.DateOnly))
				work = append(work, queue.Work{Key: key, Source: m.record.ID})
			}
		}
		return err
	})
	return work, err
}

// modelOfJob returns the model that a job fits, or nil if it was removed.
func modelOfJob(rd *store.Reader, j queue.Job) (*Model, error) {
	r, err := rd.Record(crm.EntityModel, queue.WorkOf(j).Source)
	if r == nil || r.Deleted {
		return nil, err
	}
	return decodeModel(r)
}

func (s *Service) runFit(ctx context.Context, a *queue.Attempt) error {
	var m *Model
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		m, err = modelOfJob(rd, a.Job)
		return err
	})
	if err != nil {
		return err
	}
	if m == nil {
		return a.End(ctx, queue.Result{})
	}
	attempt, parameters, fitErr := s.fitModel(ctx, a.Call, m)
	attempt.At = s.App.Now().UTC().Truncate(time.Second)
	v := queue.Values{crm.ModelCompleted: m.record.Value(crm.ModelRequested)}
	if fitErr == nil {
		v[crm.ModelParameters], v[crm.ModelFit] = parameters, jsonValue(attempt)
	} else {
		e := app.ErrorOf(fitErr)
		attempt.Code, attempt.Error = string(e.Code), truncateFitText(cmp.Or(e.Message, "internal error; see the job log"))
	}
	return a.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		current, err := modelOfJob(rd, a.Job)
		if current == nil || !current.record.Value(crm.ModelRequested).Equal(v[crm.ModelCompleted]) {
			return queue.Result{}, err // the settings may have changed, and the newer request gets its own job
		}
		v[crm.ModelHistory] = encodeFitHistory(slices.Concat([]api.ModelFit{attempt}, current.History))
		current.update(rd, req, v)
		return queue.Result{Err: fitErr}, err
	})
}

// fitModel returns the summary of a fit and its encoded parameters.
func (s *Service) fitModel(ctx context.Context, c *app.Call, m *Model) (_ api.ModelFit, parameters crm.Value, err error) {
	defer func() {
		// gonum panics on degenerate input. The job would then run again and stop each master in turn.
		if cause := recover(); cause != nil {
			err = fmt.Errorf("fit model %s: panic: %v", m.Name, cause)
		}
	}()
	var fit Fit
	k, err := s.kind(m.Kind)
	if m.Fit != nil && k.Refit != nil {
		fit, err = k.Refit(ctx, c, m)
	} else if err == nil {
		fit, err = k.Fit(ctx, c, m.Settings)
	}
	if err == nil {
		parameters, err = fit.encodeParameters()
	}
	if err != nil {
		return api.ModelFit{}, parameters, err
	}
	return api.ModelFit{Records: fit.Records, Backtest: fit.Backtest, Note: truncateFitText(fit.Note)}, parameters, nil
}

// encodeParameters fails if the parameters are too large, or if any number in the fit is not finite.
func (f Fit) encodeParameters() (crm.Value, error) {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.BestCompression) // the level is valid
	_, err := json.Marshal(f.Backtest)
	if err = cmp.Or(err, json.NewEncoder(w).Encode(f.Parameters), w.Close()); err == nil && b.Len() > crm.MaxModelParameters {
		message := fmt.Sprintf("the parameters take %d bytes, and the limit is %d; use fewer inputs or stricter thresholds",
			b.Len(), crm.MaxModelParameters)
		err = &crm.Error{Code: crm.CodeTooLarge, Message: message}
	}
	return crm.FileValue(b.Bytes()), err
}

// encodeFitHistory drops the oldest fits that exceed the limits.
func encodeFitHistory(fits []api.ModelFit) crm.Value {
	for n := min(len(fits), maxFitsKept); ; n-- {
		if v := jsonValue(fits[:n]); v.Len() <= crm.MaxModelHistory {
			return v
		}
	}
}

func truncateFitText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxFitTextBytes)], "")
}
