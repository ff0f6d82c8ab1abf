package api

import "github.com/tradepost-crm/tradepost/crm"

// A Summary says what a report computes; see package report for the texts.
type Summary struct {
	Demand                               crm.Demand
	Entity, Group, Measure, Filter, Sort string
	Limit                                int  // rows; 0: all that the server allows
	Titles                               bool // show links with the title of their target

	Currency string // show amounts in it, "own" for the organisation's; "": each in its own
	RateDate string // path to the day whose exchange rate counts; "": the usual one
	Period   string // time that it is about, as "close_date:this_month"; "": all
}

// A SavedReport is a report as somebody wants to see it again. The texts are those of a report.
type SavedReport struct {
	ID          string `json:"id,omitempty"`
	Name        string `json:"name"`
	Entity      string `json:"entity"`
	Group       string `json:"group,omitempty"`
	Measure     string `json:"measure,omitempty"`
	Filter      string `json:"filter,omitempty"`
	Period      string `json:"period,omitempty"`
	Sort        string `json:"sort,omitempty"`
	Limit       int    `json:"limit,omitempty"`
	Currency    string `json:"currency,omitempty"`
	RateDate    string `json:"rate_date,omitempty"`
	Shown       string `json:"shown,omitempty"` // table, pivot, bars, line, funnel, map or number
	Shared      bool   `json:"shared,omitempty"`
	Description string `json:"description,omitempty"`
	By          string `json:"by,omitempty"` // whose report it is
}

// Summary is what the report computes, with titles.
func (v SavedReport) Summary() Summary {
	return Summary{Entity: v.Entity, Group: v.Group, Measure: v.Measure, Filter: v.Filter, Period: v.Period, Sort: v.Sort, Limit: v.Limit, Currency: v.Currency, RateDate: v.RateDate, Titles: true}
}
