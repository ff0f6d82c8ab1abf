package api

// A CustomerQuery holds the parameters that the analyses of customers share.
type CustomerQuery struct {
	Source   string `query:"source" enum:"orders,invoices" doc:"Documents to analyze; by default orders, or invoices if there are no orders"`
	Model    string `query:"model" doc:"Use the parameters of this saved model instead of fitting new ones"`
	AsOf     string `query:"as_of" doc:"Last date whose orders are used; by default the model's, or today"`
	Filter   string `query:"filter" doc:"Condition on the orders or invoices"`
	Currency string `query:"currency" doc:"Convert amounts to this currency"`
	Backtest bool   `query:"backtest" doc:"Also run a back-test"`
	Holdout  int    `query:"holdout" minimum:"1" maximum:"1825" doc:"Days that the back-test predicts; by default a quarter of the history, up to a year"`
	Segment  string `query:"segment" doc:"List only the customers in this segment, such as Champions or At risk"`
	Limit    int    `query:"limit" minimum:"1" maximum:"10000" doc:"Number of customers to list; none by default"`
}

// A ClusterQuery holds the parameters of a k-means segmentation.
type ClusterQuery struct {
	CustomerQuery
	Clusters int    `query:"clusters" minimum:"2" maximum:"10" doc:"Number of clusters; 4 by default"`
	Fields   string `query:"fields" doc:"Paths from the account to use besides the RFM values, such as industry,employees"`
}

// A CustomerValueQuery holds the parameters of a prediction of customer value.
type CustomerValueQuery struct {
	CustomerQuery
	Horizon int `query:"horizon" minimum:"1" maximum:"1825" doc:"Days to predict; 365 by default"`
}

// A CustomerAnalysis is the part that the results of these analyses share.
type CustomerAnalysis struct {
	SalesBasis
	AsOf      string          `json:"as_of"`
	Currency  string          `json:"currency"`
	Customers int             `json:"customers" doc:"Number of accounts with a purchase"`
	Backtest  *Backtest       `json:"backtest,omitempty"`
	Outcomes  []BacktestGroup `json:"outcomes,omitempty" doc:"Details of the back-test: buyers by segment, or purchases by number of earlier repeat purchases"`
	Note      string          `json:"note,omitempty" doc:"A warning, or the reason why there is no back-test"`
	Items     []Customer      `json:"items" doc:"The customers with the highest revenue, or the highest predicted value"`

	MissingRates []MissingRate `json:"missing_rates,omitempty" doc:"Records left out for lack of an exchange rate"`
}

// A BacktestGroup compares the predicted and the actual total of a group of customers.
type BacktestGroup struct {
	Name      string         `json:"name"`
	Traits    []ClusterTrait `json:"traits,omitempty" doc:"For a cluster. A back-test finds its own clusters."`
	Customers int            `json:"customers"`
	Predicted float64        `json:"predicted"`
	Actual    int            `json:"actual"`
}

// A Customer is an account with its purchase history and its results.
type Customer struct {
	ID         string              `json:"id"`
	Name       string              `json:"name"`
	Recency    int                 `json:"recency" doc:"Days since the last purchase"`
	Orders     int                 `json:"orders" doc:"Number of purchases"`
	Revenue    float64             `json:"revenue" doc:"Net of returns"`
	Segment    string              `json:"segment,omitempty"`
	RFM        string              `json:"rfm,omitempty" doc:"The recency, frequency and monetary scores, from 111 to 555"`
	Prediction *CustomerPrediction `json:"prediction,omitempty"`
}

// A CustomerPrediction is what a customer is expected to do within the horizon.
type CustomerPrediction struct {
	Purchases float64 `json:"purchases"`
	Value     float64 `json:"value"`
	Risk      float64 `json:"risk" doc:"Probability of no purchase"`
}

// A Segmentation is the result of RFM or k-means.
type Segmentation struct {
	CustomerAnalysis
	Segments []SegmentSummary `json:"segments"`
}

// A Segment is a named group of accounts.
type Segment struct {
	Model       string         `json:"model,omitempty"`
	Name        string         `json:"name"`
	Description string         `json:"description"`
	Traits      []ClusterTrait `json:"traits,omitempty" doc:"The parts of a cluster's description"`
	Filter      string         `json:"filter,omitempty" doc:"Selects the accounts. It is absent for settings that are not saved as a model."`
}

// A ClusterTrait is a way in which a cluster differs from all customers.
type ClusterTrait struct {
	Input    string `json:"input" doc:"A path from the account, or @recency, @frequency or @monetary"`
	Category string `json:"category,omitempty" doc:"The value that most of the cluster has"`
	Level    int    `json:"level" doc:"For a number: from -2, very low, to 2, very high"`
}

// A SegmentSummary is a segment with the figures of its customers. They are 0 if it is empty.
type SegmentSummary struct {
	Segment
	Customers      int     `json:"customers"`
	Revenue        float64 `json:"revenue"`
	AverageRecency float64 `json:"average_recency" doc:"In days"`
	AverageOrders  float64 `json:"average_orders"`
}

// CustomerValue predicts the purchases of existing customers.
type CustomerValue struct {
	CustomerAnalysis
	Horizon    int                  `json:"horizon" doc:"In days"`
	Purchases  float64              `json:"purchases"`
	Value      float64              `json:"value"`
	AtRisk     SegmentSummary       `json:"at_risk"`
	BGNBD      BGNBDParameters      `json:"bg_nbd"`
	GammaGamma GammaGammaParameters `json:"gamma_gamma"`
	// OtherBacktests is set when a back-test is run on demand.
	OtherBacktests []Backtest `json:"other_backtests,omitempty" doc:"The back-tests of value and of churn risk"`
}

// BGNBDParameters describe how often customers buy and when they stop, with time in weeks.
type BGNBDParameters struct {
	R             float64 `json:"r"`
	Alpha         float64 `json:"alpha"`
	A             float64 `json:"a"`
	B             float64 `json:"b"`
	LogLikelihood float64 `json:"log_likelihood"`
}

// GammaGammaParameters describe the value of a purchase.
type GammaGammaParameters struct {
	P             float64 `json:"p"`
	Q             float64 `json:"q"`
	Gamma         float64 `json:"gamma"`
	LogLikelihood float64 `json:"log_likelihood"`
}

// A CustomerScore is the result of one model for one account.
type CustomerScore struct {
	Model    string    `json:"model"`
	Source   string    `json:"source" enum:"orders,invoices" doc:"The documents that the model analyzes"`
	AsOf     string    `json:"as_of,omitempty" doc:"Set if the model is fixed to a date"`
	Currency string    `json:"currency"`
	Horizon  int       `json:"horizon,omitempty" doc:"In days"`
	Customer *Customer `json:"customer,omitempty"`
	Segment  *Segment  `json:"segment,omitempty"`
	Backtest *Backtest `json:"backtest,omitempty"`
	Error    string    `json:"error,omitempty" doc:"Why there is no result, such as a missing exchange rate"`

	MissingRates []MissingRate `json:"missing_rates,omitempty" doc:"Records left out for lack of an exchange rate"`
}
