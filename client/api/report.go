package api

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
)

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
	Shown       string `json:"shown,omitempty" enum:"table,pivot,bars,line,funnel,map,number"`
	Shared      bool   `json:"shared,omitempty"`
	Description string `json:"description,omitempty"`
	By          string `json:"by,omitempty"` // whose report it is
}

// Summary is what the report computes, with titles.
func (v SavedReport) Summary() Summary {
	return Summary{Entity: v.Entity, Group: v.Group, Measure: v.Measure, Filter: v.Filter, Period: v.Period, Sort: v.Sort, Limit: v.Limit, Currency: v.Currency, RateDate: v.RateDate, Titles: true}
}

// A ReportText is a report's result as the API writes it. Values are written as
// in records, dates of a bucket by its first day.
type ReportText struct {
	Columns []ColumnText        `json:"columns"`
	Rows    [][]json.RawMessage `json:"rows"`
	Totals  []json.RawMessage   `json:"totals"`            // by column; null for groups
	Scanned int                 `json:"scanned"`           // records looked at
	Mixed   int                 `json:"mixed"`             // records left out because their amounts are of different currencies
	Omitted int                 `json:"omitted,omitempty"` // rows beyond the most that an answer has, if no limit was asked for; totals count them
	Filter  string              `json:"filter,omitempty"`  // of the records that count, with the period
	Before  []json.RawMessage   `json:"before,omitempty"`  // totals of the period before, if there is one and nothing is grouped

	RateDate string        `json:"rate_date,omitempty"` // of amounts in one currency: the path to the day whose rate counts
	Unrated  []UnratedText `json:"unrated,omitempty"`   // records left out because there is no exchange rate for their amounts
}

// An UnratedText tells of records of one currency that a report left out.
type UnratedText struct {
	Currency string `json:"currency"` // empty: their amounts state none
	Records  int    `json:"records"`
	First    string `json:"first,omitempty"` // of their days; empty: they have none
	Last     string `json:"last,omitempty"`
}

// A ColumnText is a column of a report.
type ColumnText struct {
	Name   string `json:"name"`
	Kind   string `json:"kind"`
	Bucket string `json:"bucket,omitempty" enum:"day,week,month,quarter,year"`
}
