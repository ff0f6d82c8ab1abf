package email

import (
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes a mailbox for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	box, err := loadMailbox(rd, r)
	if err == nil {
		d.Names = dependency.Names{catalog.MessageTemplate: {box.Acknowledge}}
	}
	return d, err
}
