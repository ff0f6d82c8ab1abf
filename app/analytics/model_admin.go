package analytics

import (
	"cmp"
	"context"
	"maps"
	"regexp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// maxModels limits the data that every branch stores, and the work of a record page.
const maxModels = 50

var modelNamePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*$`)

// ModelName is the input of a use case about one model.
type ModelName struct {
	Name string `path:"name" doc:"Name of the model"`
}

// describeModel returns a model for the caller. An administrator also sees one whose settings have become invalid.
func (s *Service) describeModel(rd *app.Reader, m *Model) (out api.Model, visible bool) {
	out = m.Model
	err := s.checkModel(rd, m)
	if err != nil {
		out.Error = err.Error()
	}
	return out, err == nil || !rd.Restricted()
}

// ListModels returns the models whose inputs the caller may read, sorted by name.
func (s *Service) ListModels(rd *app.Reader, _ app.None) (api.ModelList, error) {
	out := api.ModelList{Items: []api.Model{}, CanManage: s.App.Env().Master && !rd.Restricted()}
	for _, k := range s.kinds() {
		out.Kinds = append(out.Kinds, api.ModelKind{Name: k.Name, Settings: k.settingNames()})
	}
	models, err := s.models.all(rd.Reader)
	for _, m := range models {
		if item, visible := s.describeModel(rd, m); visible {
			out.Items = append(out.Items, item)
		}
	}
	return out, err
}

// GetModel returns a model with its parameters.
func (s *Service) GetModel(rd *app.Reader, in ModelName) (api.Model, error) {
	m, err := s.models.named(rd.Reader, in.Name)
	if err != nil {
		return api.Model{}, err
	}
	out, visible := s.describeModel(rd, m)
	if !visible {
		return api.Model{}, modelNotFound(in.Name)
	}
	if m.Fit == nil {
		return out, nil
	}
	text, err := m.parameterJSON()
	out.Parameters = string(text)
	return out, err
}

// SaveModel creates a model or replaces its definition. A change of the kind or the settings requests a fit. It also
// discards the parameters and the history, because the settings determine who may see them. The caller must be an
// administrator.
func (s *Service) SaveModel(ctx context.Context, c *app.Call, in api.ModelDefinition) (api.Model, error) {
	in.Schedule = cmp.Or(in.Schedule, "weekly")
	if _, ok := refitIntervals[in.Schedule]; !ok {
		return api.Model{}, app.Invalid("schedule", "use daily, weekly, monthly or manual")
	}
	if len(in.Name) > 50 || !modelNamePattern.MatchString(in.Name) {
		return api.Model{}, app.Invalid("name", "use 1 to 50 lowercase letters, digits and hyphens, such as lead-score")
	}
	k, err := s.kind(in.Kind)
	if err == nil {
		in.Settings, err = app.Query(ctx, c, func(rd *app.Reader) (Settings, error) { return k.complete(ctx, rd, in.Settings) })
	}
	if err != nil {
		return api.Model{}, err
	}
	return s.editModel(ctx, c, "model.save", in.Name, func(rd *store.Reader, req *crm.Request) error { return s.putModel(rd, req, in) })
}

func (s *Service) putModel(rd *store.Reader, req *crm.Request, in api.ModelDefinition) error {
	v := queue.Values{crm.ModelKind: crm.TextValue(in.Kind), crm.ModelSettings: jsonValue(in.Settings), crm.ModelSchedule: crm.TextValue(in.Schedule)}
	models, err := s.models.all(rd)
	for _, old := range models {
		if old.Name != in.Name {
			continue
		}
		if old.Kind != in.Kind || !maps.Equal(old.Settings, in.Settings) {
			maps.Copy(v, queue.Values{crm.ModelRequested: old.nextRequest(), crm.ModelParameters: {}, crm.ModelFit: {}, crm.ModelHistory: {}})
		}
		old.update(rd, req, v)
		return nil
	}
	if len(models) >= maxModels {
		return app.Invalid("name", "there are already %d models, which is the limit; remove one first", maxModels)
	}
	v[crm.ModelName], v[crm.ModelRequested] = crm.TextValue(in.Name), crm.IntegerValue(1)
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityModel, s.App.NewID()))
	return err
}

// RefitModel requests a fit. The caller must be an administrator.
func (s *Service) RefitModel(ctx context.Context, c *app.Call, in ModelName) (api.Model, error) {
	return s.editModel(ctx, c, "model.refit", in.Name, func(rd *store.Reader, req *crm.Request) error {
		m, err := s.models.named(rd, in.Name)
		if err == nil {
			m.update(rd, req, queue.Values{crm.ModelRequested: m.nextRequest()})
		}
		return err
	})
}

// RemoveModel deletes a model. The caller must be an administrator.
func (s *Service) RemoveModel(ctx context.Context, c *app.Call, in ModelName) (app.None, error) {
	c.EditLabel = app.Truncate(in.Name)
	return app.None{}, queue.EditCurrent(ctx, c, "model.delete", func(rd *store.Reader, req *crm.Request) error {
		m, err := s.models.named(rd, in.Name)
		if err == nil {
			m.update(rd, req, queue.Values{crm.ModelRequested: m.nextRequest(), crm.ModelParameters: {}})
			queue.Delete(rd, req, m.record)
		}
		return err
	})
}

func (s *Service) editModel(ctx context.Context, c *app.Call, intent, name string, build app.Builder) (api.Model, error) {
	c.EditLabel = app.Truncate(name)
	if err := queue.EditCurrent(ctx, c, intent, build); err != nil {
		return api.Model{}, err
	}
	return app.Query(ctx, c, func(rd *app.Reader) (api.Model, error) { return s.GetModel(rd, ModelName{name}) })
}

func (m *Model) nextRequest() crm.Value {
	return crm.IntegerValue(m.record.Value(crm.ModelRequested).Int() + 1)
}

// update adds a change of m to req, which fails with crm.CodeGuard if a fit was requested or saved since m was read.
// queue.Update would copy the old parameters into the edit, and exceed its size limit.
func (m *Model) update(rd *store.Reader, req *crm.Request, v queue.Values) {
	op := v.Op(crm.OpPatch, crm.EntityModel, m.record.ID)
	op.BaseVersion = rd.Version(m.record)
	req.Ops = append(req.Ops, op)
	for _, f := range []crm.FieldID{crm.ModelRequested, crm.ModelCompleted, crm.ModelFit} {
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: op.Entity, Record: op.Record, Field: f, Value: m.record.Value(f)})
	}
}

func jsonValue(v any) crm.Value { return crm.TextValue(string(queue.JSON(v))) }
