package analytics

import (
	"cmp"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeModelNotFitted means that a model has no parameters yet.
const CodeModelNotFitted crm.Code = "model_not_fitted"

// refitIntervals holds the time between two fits, by schedule.
var refitIntervals = map[string]time.Duration{"daily": 24 * time.Hour, "weekly": 7 * 24 * time.Hour, "monthly": 30 * 24 * time.Hour, "manual": 0}

// A Model is one version of a model's record, decoded. Calls share it, so it must not be modified. It stays valid after
// the read ends.
type Model struct {
	api.Model // without Parameters
	record    *crm.Record

	decodeOnce sync.Once
	decoded    any
	decodeErr  error
}

func decodeModel(r *crm.Record) (*Model, error) {
	m := &Model{record: r}
	m.Name, m.Kind, m.Schedule = r.Value(crm.ModelName).Str(), r.Value(crm.ModelKind).Str(), r.Value(crm.ModelSchedule).Str()
	m.Pending = r.Value(crm.ModelRequested).Int() != r.Value(crm.ModelCompleted).Int()
	decode := func(f crm.FieldID, empty string, into any) error {
		return json.Unmarshal([]byte(cmp.Or(r.Value(f).Str(), empty)), into)
	}
	err := errors.Join(decode(crm.ModelSettings, "{}", &m.Settings), decode(crm.ModelFit, "null", &m.Fit), decode(crm.ModelHistory, "[]", &m.History))
	if len(m.History) > 0 {
		m.Error = m.History[0].Error
		if interval := refitIntervals[m.Schedule]; interval > 0 {
			if m.Error != "" {
				interval = refitIntervals["daily"]
			}
			m.NextFit = new(m.History[0].At.Add(interval))
		}
	}
	return m, err
}

func (m *Model) parameterJSON() ([]byte, error) {
	return io.ReadAll(flate.NewReader(strings.NewReader(m.record.Value(crm.ModelParameters).File())))
}

// Parameters returns the parameters of a fitted model. P must be the type that its kind's Fit returned. They are decoded
// once for each version of the model, and must not be modified.
func Parameters[P any](m *Model) (*P, error) {
	m.decodeOnce.Do(func() {
		m.decoded = new(P)
		text, err := m.parameterJSON()
		m.decodeErr = cmp.Or(err, json.Unmarshal(text, m.decoded))
	})
	return m.decoded.(*P), m.decodeErr
}

// A modelCache keeps the decoded models, because record pages use them.
type modelCache struct {
	mu   sync.Mutex
	byID map[crm.RecordID]*Model
}

// all returns every model, sorted by name, regardless of permissions.
func (c *modelCache) all(rd *store.Reader) ([]*Model, error) {
	records, err := rd.UnrestrictedRecords(crm.EntityModel)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	current := map[crm.RecordID]*Model{}
	for _, r := range records {
		m := c.byID[r.ID]
		if m == nil || m.record.Stamp != r.Stamp {
			if m, err = decodeModel(r); err != nil {
				return nil, fmt.Errorf("decode model %s: %w", m.Name, err)
			}
		}
		current[r.ID] = m
	}
	c.byID = current
	return slices.SortedFunc(maps.Values(current), func(a, b *Model) int { return cmp.Compare(a.Name, b.Name) }), nil
}

// named returns a model regardless of permissions, or a crm.CodeNotFound error.
func (c *modelCache) named(rd *store.Reader, name string) (*Model, error) {
	models, err := c.all(rd)
	if i := slices.IndexFunc(models, func(m *Model) bool { return m.Name == name }); i >= 0 {
		return models[i], nil
	}
	return nil, cmp.Or(err, modelNotFound(name))
}

func modelNotFound(name string) error {
	return &crm.Error{
		Code:    crm.CodeNotFound,
		Item:    app.Truncate(name),
		Message: "no model has this name, or you may not read its inputs; run `tradepost analyze model list`",
	}
}

// checkModel returns an error unless the caller can see every input of m. Only an administrator learns the reason.
func (s *Service) checkModel(rd *app.Reader, m *Model) error {
	k, err := s.kind(m.Kind)
	if err == nil {
		err = k.checkInputs(rd, m.Settings)
	}
	if err != nil && rd.Restricted() {
		return modelNotFound(m.Name)
	}
	return err
}

// Fitted returns the models of a kind that have parameters and whose inputs the caller may read, sorted by name.
func (s *Service) Fitted(rd *app.Reader, kind string) ([]*Model, error) {
	models, err := s.models.all(rd.Reader)
	return slices.DeleteFunc(models, func(m *Model) bool { return m.Kind != kind || m.Fit == nil || s.checkModel(rd, m) != nil }), err
}

// FittedByName is like Fitted for one model. The error has crm.CodeNotFound, crm.CodeInvalid or [CodeModelNotFitted].
func (s *Service) FittedByName(rd *app.Reader, kind, name string) (*Model, error) {
	m, err := s.models.named(rd.Reader, name)
	if err == nil {
		err = s.checkModel(rd, m)
	}
	switch {
	case err != nil:
		return nil, err
	case m.Kind != kind:
		return nil, app.Invalid("model", "%s is a %s model; this analysis needs a %s model", name, m.Kind, kind)
	case m.Fit == nil:
		message := "the model has no parameters yet: " + cmp.Or(m.Error, "wait until head office has fitted it")
		return nil, &crm.Error{Code: CodeModelNotFitted, Item: name, Message: message}
	}
	return m, nil
}
