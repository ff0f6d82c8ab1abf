package api

// An AssociationQuery selects association rules. Thresholds are decimal numbers, and a rule that is exactly at one is
// included.
type AssociationQuery struct {
	Source     string `query:"source" enum:"orders,invoices" doc:"Documents to analyze; by default orders, or invoices if there are no orders"`
	AsOf       string `query:"as_of" doc:"Last date whose orders are used; today by default"`
	Filter     string `query:"filter" doc:"Condition on the order or invoice lines"`
	Support    string `query:"support" doc:"Minimum share of orders, from 0 to 1. The default is 0.01, and at least 5 orders."`
	Confidence string `query:"confidence" doc:"Minimum confidence, from 0 to 1; 0.25 by default"`
	Lift       string `query:"lift" doc:"Minimum lift; none by default"`
	MaxItems   int    `query:"max_items" minimum:"2" maximum:"10" doc:"Maximum number of products in a rule; 10 by default"`
	Sort       string `query:"sort" enum:"lift,confidence,support" doc:"Measure to sort by, highest first; lift by default"`
	Limit      int    `query:"limit" minimum:"1" maximum:"10000" doc:"Number of rules to return; 50 by default"`
}

// AssociationRules lists products that are bought together.
type AssociationRules struct {
	SalesBasis
	AsOf     string            `json:"as_of"`
	Orders   int               `json:"orders" doc:"Number of orders analyzed"`
	Products int               `json:"products" doc:"Number of distinct products in them"`
	Total    int               `json:"total" doc:"Number of rules that meet the thresholds"`
	Items    []AssociationRule `json:"items"`
}

// An AssociationRule says that orders with all the products of If tend to include Then.
type AssociationRule struct {
	If         []RecordRef `json:"if"`
	Then       RecordRef   `json:"then"`
	Orders     int         `json:"orders" doc:"Number of orders with both sides"`
	Support    float64     `json:"support" doc:"Their share of all orders"`
	Confidence float64     `json:"confidence" doc:"Their share of the orders with the left side"`
	Lift       float64     `json:"lift" doc:"Confidence divided by the share of orders with the right side"`
	Filter     string      `json:"filter" doc:"Filter that lists these orders"`
}

// A SuggestionTarget says what to make suggestions for.
type SuggestionTarget struct {
	Account  string `query:"account" doc:"ID of an account, whose recent orders are used"`
	Products string `query:"products" doc:"Comma-separated IDs of up to 200 products, such as those of an order"`
	Limit    int    `query:"limit" minimum:"1" maximum:"100" doc:"Number of suggestions; 5 by default"`
}

// A SuggestionQuery asks a saved model for suggestions.
type SuggestionQuery struct {
	SuggestionTarget
	Model string `query:"model" doc:"Name of a suggestions model; by default the first by name"`
}

// An OnDemandSuggestionQuery asks for suggestions from the orders that the caller may read. Without a target, it asks
// only for the back-tests.
type OnDemandSuggestionQuery struct {
	SuggestionTarget
	Source   string `query:"source" enum:"orders,invoices" doc:"Documents to analyze; by default orders, or invoices if there are no orders"`
	AsOf     string `query:"as_of" doc:"Last date whose orders are used; today by default"`
	Filter   string `query:"filter" doc:"Condition on the order or invoice lines to learn from"`
	TestDays int    `query:"test_days" minimum:"1" maximum:"366" doc:"Length of the back-test, which ends with the latest order; 30 by default"`
}

// Suggestions lists products to offer, the most likely first.
type Suggestions struct {
	SalesBasis
	Model           string       `json:"model,omitempty" doc:"The saved model that was used; absent if there is none"`
	Items           []Suggestion `json:"items"`
	Backtest        *Backtest    `json:"backtest,omitempty" doc:"How often a product that was hidden from an order was among five suggestions"`
	AccountBacktest *Backtest    `json:"account_backtest,omitempty" doc:"How often an account went on to buy one of five suggestions"`
	Note            string       `json:"note,omitempty" doc:"A limitation, or the reason why there is no back-test"`
}

// A Suggestion is a product to offer, with the reason.
type Suggestion struct {
	Product    RecordRef `json:"product"`
	Kind       string    `json:"kind" enum:"cross_sell,up_sell"`
	Because    RecordRef `json:"because" doc:"The product that leads to the suggestion"`
	Of         int       `json:"of" doc:"Number of orders with that product; for an up-sell, of customers who bought it"`
	Count      int       `json:"count" doc:"How many of them included the suggested product, or switched to it"`
	Confidence float64   `json:"confidence" doc:"count divided by of"`
	Lift       float64   `json:"lift,omitempty" doc:"Only for a cross-sell"`
}
