package httpapi

import (
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// dependencySources returns every kind of definition that can use a field, an option or a record.
func (s *Server) dependencySources() dependency.Sources {
	return dependency.Sources{
		crm.EntityWorkflow:      workflow.Describe,
		crm.EntityRule:          records.DescribeRule,
		crm.EntityPlugin:        plugin.Describe,
		crm.EntityMailbox:       email.Describe,
		crm.EntityPhoneLine:     dependency.LinksOnly,
		crm.EntityModel:         s.cfg.Analytics.Describe,
		catalog.SavedView:       records.DescribeView,
		catalog.SavedReport:     reports.DescribeReport,
		catalog.ReportSchedule:  reports.DescribeSchedule,
		catalog.WebForm:         webform.Describe,
		catalog.MessageTemplate: template.Describe,
		catalog.Campaign:        campaign.Describe,
		catalog.RetentionRule:   privacy.DescribeRule,
		catalog.ServiceLevel:    dependency.LinksOnly,
	}
}
