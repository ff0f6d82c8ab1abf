package analytics

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// kinds returns the kinds of models.
func (s *Service) kinds() []Kind {
	var kinds []Kind
	kinds = append(kinds, s.forecastKind())
	kinds = append(kinds, s.customerKinds()...)
	kinds = append(kinds, s.scoreKind())
	kinds = append(kinds, s.suggestionsKind())
	return kinds
}

// Settings are the settings of a model. They have the names and the syntax of the analysis's query parameters.
type Settings map[string]string

// A Kind is an analysis that can be saved as a model. To use the parameters, see [Service.Fitted] and [Parameters].
type Kind struct {
	Name     string
	Settings []string // the names that it accepts, besides as_of
	// SetDefaults fills in missing settings when a model is saved. It may be nil.
	SetDefaults func(context.Context, *app.Reader, Settings) error
	// Inputs validates the settings and lists everything that Fit reads. A caller can use the model only if all these
	// entities and fields are visible to them.
	Inputs func(Settings) ([]Selection, error)
	// Fit runs at a master, for a caller who may read every record.
	Fit func(context.Context, *app.Call, Settings) (Fit, error)
	// Refit replaces Fit for a model that already has parameters. It may be nil.
	Refit func(context.Context, *app.Call, *Model) (Fit, error)
}

// A Fit is the result of fitting a model. It is sent to every branch and shown to users who can read only some of the
// records, so it may hold company-wide counts, rates, averages and quantiles, but no rows, no sums of amounts and nothing
// that identifies a customer. docs/user-guide/insights/models.md lists what each kind holds.
type Fit struct {
	Parameters any // stored as compressed JSON of at most crm.MaxModelParameters bytes
	Records    int // number of observations
	Backtest   *api.Backtest
	Note       string // a warning, or the reason why Backtest is nil
}

func (s *Service) kind(name string) (Kind, error) {
	var names []string
	for _, k := range s.kinds() {
		if k.Name == name {
			return k, nil
		}
		names = append(names, k.Name)
	}
	return Kind{}, app.Invalid("kind", "%q is not a kind of model; use one of %s", app.Truncate(name), strings.Join(names, ", "))
}

func (k Kind) settingNames() []string { return slices.Concat(k.Settings, []string{"as_of"}) }

// complete validates the settings of a new definition, and returns a copy with the defaults.
func (k Kind) complete(ctx context.Context, rd *app.Reader, given Settings) (Settings, error) {
	settings := Settings{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(k.settingNames(), name) {
			return nil, app.Invalid("settings", "a %s model has no setting %q; use %s", k.Name, app.Truncate(name), strings.Join(k.settingNames(), ", "))
		}
		settings[name] = given[name]
	}
	if _, err := AsOf(rd, settings["as_of"]); err != nil {
		return nil, err
	}
	if k.SetDefaults != nil {
		if err := k.SetDefaults(ctx, rd, settings); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(settings, func(_, value string) bool { return value == "" })
	return settings, k.checkInputs(rd, settings)
}

// checkInputs returns an error unless the caller can see every input.
func (k Kind) checkInputs(rd *app.Reader, settings Settings) error {
	inputs, err := k.Inputs(settings)
	for _, in := range inputs {
		if err == nil {
			_, err = in.parse(rd)
		}
	}
	return err
}
