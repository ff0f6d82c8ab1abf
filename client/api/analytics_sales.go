package api

// A ForecastQuery asks for a forecast of sales.
type ForecastQuery struct {
	Source   string `query:"source" enum:"orders,invoices" doc:"Documents to analyze; by default orders, or invoices if there are no orders"`
	Measure  string `query:"measure" doc:"revenue (the default) or orders"`
	Period   string `query:"period" doc:"day, week or month (the default)"`
	Horizon  int    `query:"horizon" doc:"Number of periods to forecast; by default 28 days, 13 weeks or 6 months"`
	Filter   string `query:"filter" doc:"Condition on the orders or invoices"`
	Currency string `query:"currency" doc:"Currency to convert amounts to"`
	AsOf     string `query:"as_of" doc:"Last date whose orders are used; today by default"`
	Model    string `query:"model" doc:"Name of a saved model whose settings and parameters are used. Only as_of can be combined with it."`
}

// A Forecast holds the values of past periods and the predictions for the next ones.
type Forecast struct {
	SalesBasis
	Measure  string           `json:"measure" enum:"revenue,orders"`
	Period   string           `json:"period" enum:"day,week,month"`
	Currency string           `json:"currency,omitempty"`
	Method   Smoothing        `json:"method"`
	History  []SalesPeriod    `json:"history" doc:"The complete periods that the forecast is based on"`
	Partial  *SalesPeriod     `json:"partial,omitempty" doc:"The first forecast period so far, if it has begun. The forecast does not use it."`
	Forecast []ForecastPeriod `json:"forecast"`
	Backtest *Backtest        `json:"backtest,omitempty" doc:"For a saved model, the back-test of its latest fit"`
	Tested   *ForecastTest    `json:"tested,omitempty" doc:"Details of the back-test; absent for a saved model"`
	Note     string           `json:"note,omitempty" doc:"Why there is no back-test"`

	MissingRates []MissingRate `json:"missing_rates,omitempty" doc:"Records left out for lack of an exchange rate"`
}

// Smoothing holds the parameters of exponential smoothing.
type Smoothing struct {
	Alpha  float64 `json:"alpha" doc:"Smoothing of the level"`
	Beta   float64 `json:"beta" doc:"Smoothing of the trend"`
	Gamma  float64 `json:"gamma" doc:"Smoothing of the season"`
	Phi    float64 `json:"phi" doc:"Damping of the trend; 0 without a trend"`
	Season int     `json:"season" doc:"Periods in a cycle; 0 without a season"`

	Baseline string `json:"baseline,omitempty" enum:"last_period,seasonal_naive" doc:"Set if the forecast is this baseline, because smoothing was no better in the back-test"`
}

// A SalesPeriod is the total of a range of dates.
type SalesPeriod struct {
	From   string  `json:"from"`
	To     string  `json:"to" doc:"Inclusive"`
	Value  float64 `json:"value"`
	Filter string  `json:"filter" doc:"Selects the records that were counted, other than credit notes"`
}

// A ForecastPeriod is a prediction with its 80% and 95% intervals.
type ForecastPeriod struct {
	From   string  `json:"from"`
	Value  float64 `json:"value"`
	Low80  float64 `json:"low80"`
	High80 float64 `json:"high80"`
	Low95  float64 `json:"low95"`
	High95 float64 `json:"high95"`
}

// A ForecastTest holds what a back-test predicted for the last periods of the history.
type ForecastTest struct {
	Horizon  int       `json:"horizon" doc:"Periods that were forecast at a time"`
	Model    []float64 `json:"model"`
	Baseline []float64 `json:"baseline"`
	Coverage float64   `json:"coverage" doc:"Fraction of the actual values within the 80% interval of the method in use"`
}

// A FunnelQuery selects the opportunities of a funnel.
type FunnelQuery struct {
	Pipeline string `query:"pipeline" doc:"Name of the pipeline; by default the oldest that has opportunities"`
	From     string `query:"from" doc:"First creation date"`
	AsOf     string `query:"as_of" doc:"Last creation date; today by default. Later stage changes still count."`
	Filter   string `query:"filter" doc:"Condition on the opportunities"`
}

// A Funnel says how far the opportunities of one pipeline have got.
type Funnel struct {
	Basis
	Pipeline       string        `json:"pipeline"`
	Total          DealCount     `json:"total"`
	Won            DealCount     `json:"won"`
	Lost           DealCount     `json:"lost"`
	WinRate        *float64      `json:"win_rate,omitempty" doc:"won / (won + lost)"`
	Stages         []FunnelStage `json:"stages" doc:"The open stages, in order"`
	WonWithHistory DealCount     `json:"won_with_history" doc:"The step after the last stage"`
	NoHistory      DealCount     `json:"no_history" doc:"Closed without stage history, as after an import; counted in won and lost, but in no stage"`
}

// A FunnelStage is an open stage of a Funnel.
type FunnelStage struct {
	Name       string    `json:"name"`
	Reached    DealCount `json:"reached" doc:"Were in this stage or got further"`
	Open       DealCount `json:"open" doc:"Got no further, and are still open"`
	Lost       DealCount `json:"lost" doc:"Got no further, and are lost"`
	Skipped    DealCount `json:"skipped" doc:"Got further without being in this stage"`
	Conversion *float64  `json:"conversion,omitempty" doc:"Fraction of reached that got further"`
	MedianDays *float64  `json:"median_days,omitempty" doc:"Median time in this stage of the opportunities that have left it"`
	Timed      int       `json:"timed" doc:"Number of opportunities behind median_days"`
}

// A DealCount is a number of opportunities.
type DealCount struct {
	Count  int    `json:"count"`
	Filter string `json:"filter" doc:"Selects the opportunities that were counted"`
}

// A TrendsQuery asks how revenue changed between two periods.
type TrendsQuery struct {
	Source   string `query:"source" enum:"orders,invoices" doc:"Documents to analyze; by default orders, or invoices if there are no orders"`
	By       string `query:"by" doc:"product (the default), family, segment, or the path of a text, choice or link field of orders, such as region"`
	Model    string `query:"model" doc:"The saved model that defines the segments; by default, they are the RFM groups"`
	Days     int    `query:"days" doc:"Length of each period; 90 by default"`
	Compare  string `query:"compare" doc:"previous (the default) for the days just before, or year for a year earlier"`
	Limit    int    `query:"limit" doc:"Maximum number of groups in each direction; 10 by default"`
	Filter   string `query:"filter" doc:"Condition on the lines for product and family, and on the orders or invoices otherwise"`
	Currency string `query:"currency" doc:"Currency to convert amounts to"`
	AsOf     string `query:"as_of" doc:"Last date of the current period; today by default"`
}

// Trends lists the groups whose revenue changed most.
type Trends struct {
	SalesBasis
	By         string  `json:"by"`
	Entity     string  `json:"entity" doc:"The entity that the filters apply to"`
	Currency   string  `json:"currency,omitempty"`
	Total      Trend   `json:"total"`
	Grew       []Trend `json:"grew" doc:"Largest increase first"`
	Shrank     []Trend `json:"shrank" doc:"Largest decrease first"`
	Omitted    int     `json:"omitted" doc:"Number of changed groups beyond the limit"`
	FirstOrder string  `json:"first_order,omitempty" doc:"Date of the first order or invoice, if the previous period begins before it and may be incomplete"`

	MissingRates []MissingRate `json:"missing_rates,omitempty" doc:"Records left out for lack of an exchange rate"`
}

// A Trend is the revenue of a group in two periods.
type Trend struct {
	Name     string      `json:"name" doc:"Empty for the records without a value"`
	Previous SalesPeriod `json:"previous"`
	Current  SalesPeriod `json:"current"`
	Change   float64     `json:"change"`
	Growth   *float64    `json:"growth,omitempty" doc:"The change as a fraction of the previous revenue, if that is positive"`
}
