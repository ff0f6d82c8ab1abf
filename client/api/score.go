package api

import "time"

// A ScoreQuery selects a saved model, or describes one to fit to the records that the caller may read.
type ScoreQuery struct {
	Model    string `query:"model" doc:"Name of a saved model; combines only with filter and limit"`
	Entity   string `query:"entity" doc:"Entity to score; lead and opportunity have a default outcome"`
	Outcome  string `query:"outcome" doc:"Condition to predict"`
	Closed   string `query:"closed" doc:"Condition for the records whose outcome is known; all by default"`
	Fields   string `query:"fields" doc:"Paths to predict from, separated by commas"`
	Filter   string `query:"filter" doc:"Condition on the records"`
	Date     string `query:"date" doc:"Path of the date that orders the records for the back-test"`
	Currency string `query:"currency" doc:"Convert amounts to this currency"`
	AsOf     string `query:"as_of" doc:"Learn only from records up to this date"`
	Limit    int    `query:"limit" minimum:"1" maximum:"10000" doc:"Maximum number of records; 50 by default"`
}

// Scores ranks the open records by the probability of the outcome.
type Scores struct {
	Basis
	Entity     string          `json:"entity"`
	Outcome    string          `json:"outcome"`
	Evaluation ScoreEvaluation `json:"evaluation"`
	Total      int             `json:"total" doc:"Number of open records"`
	Items      []ScoredRecord  `json:"items"`

	MissingRates []MissingRate `json:"missing_rates,omitempty" doc:"Records left out for lack of an exchange rate"`
}

// A ScoreEvaluation says how well a model predicts records that it was not fitted to.
type ScoreEvaluation struct {
	Records     int              `json:"records" doc:"Number of closed records that the model learned from"`
	Rate        float64          `json:"rate" doc:"Share of them with the outcome"`
	AUC         float64          `json:"auc" doc:"Mean area under the ROC curve in 5-fold cross-validation; 0.5 is chance"`
	Calibration []CalibrationBin `json:"calibration"`
	Backtest    *Backtest        `json:"backtest,omitempty"`
	Note        string           `json:"note,omitempty" doc:"Warnings, and the reason why there is no back-test"`
	Fields      []ScoreField     `json:"fields" doc:"Most important first"`
}

// A CalibrationBin compares the mean score of similar records with the share that had the outcome.
type CalibrationBin struct {
	Records   int     `json:"records"`
	Predicted float64 `json:"predicted"`
	Actual    float64 `json:"actual"`
}

// A ScoreField says how a model uses one of the chosen fields.
type ScoreField struct {
	Path       string  `json:"path"`
	Status     string  `json:"status" enum:"used,possible_leak,leak,no_variation" doc:"Fields with leak or no_variation are excluded"`
	Importance float64 `json:"importance" doc:"Mean absolute contribution to the log-odds"`
}

// A ScoredRecord is an entry of a ranked list.
type ScoredRecord struct {
	ID      string        `json:"id"`
	Title   string        `json:"title"`
	Score   float64       `json:"score" doc:"Probability of the outcome, from 0 to 1"`
	Reasons []ScoreReason `json:"reasons" doc:"Strongest first"`
}

// A ScoreReason is a value that raises or lowers a score.
type ScoreReason struct {
	Path   string  `json:"path"`
	Value  string  `json:"value" doc:"Empty if missing. A link is given by its title, and an amount in the model's currency."`
	Effect float64 `json:"effect" doc:"Change of the probability, compared with an average value"`
}

// A ModelScore is the current score of one record by one model.
type ModelScore struct {
	Model    string        `json:"model"`
	FittedAt time.Time     `json:"fitted_at"`
	Backtest *Backtest     `json:"backtest,omitempty"`
	Rate     float64       `json:"rate" doc:"Share of the closed records with the outcome"`
	Score    *float64      `json:"score,omitempty" doc:"Probability of the outcome, from 0 to 1"`
	Reasons  []ScoreReason `json:"reasons,omitempty" doc:"Strongest first"`
	Error    string        `json:"error,omitempty" doc:"Why there is no score, such as a missing exchange rate"`
}
