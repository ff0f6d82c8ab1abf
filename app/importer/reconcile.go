package importer

import "github.com/tradepost-crm/tradepost/client/api"

// AddTo adds the results to the reconciliation of their step.
func (r Results) AddTo(to *api.Reconciliation) { to.Counts.Add(r.JobCounts) }

// markUsed notes columns that are not mapped but whose values are kept in another way, such as by another step.
func (p *Plan) markUsed(headers ...string) { p.usedHeaders = append(p.usedHeaders, headers...) }
