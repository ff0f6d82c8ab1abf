package api

import "time"

// A ModelDefinition is a saved analysis that the masters fit to the records of all territories.
type ModelDefinition struct {
	Name     string            `json:"name"`
	Kind     string            `json:"kind"`
	Settings map[string]string `json:"settings,omitempty"`
	Schedule string            `json:"schedule,omitempty" enum:"daily,weekly,monthly,manual" doc:"How often the model is refitted; weekly by default"`
}

// A Model is a definition with the results of its fits.
type Model struct {
	ModelDefinition
	Pending    bool       `json:"pending" doc:"A fit was requested and has not ended"`
	Fit        *ModelFit  `json:"fit,omitempty" doc:"The latest successful fit, whose parameters are in use"`
	Error      string     `json:"error,omitempty" doc:"Why the latest fit failed, or why the settings are no longer valid"`
	NextFit    *time.Time `json:"next_fit,omitempty"`
	History    []ModelFit `json:"history" doc:"The latest fits, newest first"`
	Parameters string     `json:"parameters,omitempty" doc:"JSON text for inspection. Its form depends on the kind and can change. Lists omit it."`
}

// A ModelFit is one attempt to fit a model.
type ModelFit struct {
	At       time.Time `json:"at"`
	Records  int       `json:"records" doc:"Number of observations"`
	Backtest *Backtest `json:"backtest,omitempty"`
	Note     string    `json:"note,omitempty" doc:"A warning, or the reason why there is no back-test"`
	Code     string    `json:"code,omitempty" doc:"Error code, if the fit failed"`
	Error    string    `json:"error,omitempty"`
}

// A Backtest compares a model that was fitted to earlier data with a naive baseline, on later data.
type Backtest struct {
	Metric         string  `json:"metric" doc:"Name of the measure, such as brier_score"`
	HigherIsBetter bool    `json:"higher_is_better"`
	Model          float64 `json:"model"`
	Baseline       float64 `json:"baseline"`
	BaselineName   string  `json:"baseline_name" doc:"Name of the naive method, such as average_rate"`
	From           string  `json:"from" doc:"First date of the later data"`
	To             string  `json:"to" doc:"Last date of the later data"`
	Cases          int     `json:"cases" doc:"Number of predictions that were checked"`
}

// BeatsBaseline reports whether the model did better than the baseline.
func (b Backtest) BeatsBaseline() bool {
	return b.Model != b.Baseline && b.Model > b.Baseline == b.HigherIsBetter
}

// A ModelKind lists the settings that models of one kind accept.
type ModelKind struct {
	Name     string   `json:"name"`
	Settings []string `json:"settings"`
}

// A ModelList holds the models that the caller may use.
type ModelList struct {
	Items     []Model     `json:"items"`
	Kinds     []ModelKind `json:"kinds"`
	CanManage bool        `json:"can_manage" doc:"The caller is an administrator, and this node is a master"`
}
