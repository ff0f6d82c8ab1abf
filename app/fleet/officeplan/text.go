package officeplan

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// This file has the wording that the terminal output and the report share.

// FormatAmount rounds a number and separates its thousands.
func FormatAmount(v float64) string {
	return message.NewPrinter(language.English).Sprintf("%.0f", math.Round(v))
}

// FormatMillis formats a round-trip time, with a tilde if it depends on an estimate.
func FormatMillis(ms float64, estimated bool) string {
	if estimated {
		return fmt.Sprintf("~%.1f ms", ms)
	}
	return fmt.Sprintf("%.1f ms", ms)
}

func count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return FormatAmount(float64(n)) + " " + plural
}

// point returns the point of the frontier with a number of nodes, which must exist.
func (p *Plan) point(nodes int) Point {
	return p.Frontier[slices.IndexFunc(p.Frontier, func(point Point) bool { return len(point.Nodes) == nodes })]
}

// Title says what was planned, such as "Node placement for 12 offices with 400 people".
func (p *Plan) Title() string {
	offices, people := 0, 0
	for _, o := range p.Offices {
		if people += o.People; !o.Cloud {
			offices++
		}
	}
	return fmt.Sprintf("Node placement for %s with %s", count(offices, "office", "offices"), count(people, "person", "people"))
}

// Recommendation states the recommended number of nodes and the reason, and how the plan differs from it.
func (p *Plan) Recommendation() string {
	describe := func(point Point) string {
		return fmt.Sprintf("%s for %s %s a month, with a mean round trip of %s", count(len(point.Nodes), "node", "nodes"),
			FormatAmount(point.Hosting), p.Options.Currency, FormatMillis(point.MeanMillis, point.MeanEstimated))
	}
	best := p.point(p.Recommended)
	text := "Recommended: " + describe(best) + "."
	if best.Gap > 0 {
		text += " The search reached its time limit, so a better placement may exist."
	} else if len(p.Frontier) > 1 {
		text += " This has the lowest total cost."
	}
	if len(p.Nodes) != p.Recommended {
		text += " Planned as requested: " + describe(p.point(len(p.Nodes))) + "."
	}
	return text
}

// Masters says where the masters are and what follows from that.
func (p *Plan) Masters() string {
	var names []string
	for _, n := range p.Nodes {
		if n.Role == Leader {
			names = slices.Insert(names, 0, n.Name)
		} else if n.Role == Master {
			names = append(names, n.Name)
		}
	}
	if len(names) == 1 {
		return fmt.Sprintf("The only master is in %s. While it is down, no edit is committed; --masters 3 tolerates one failure.", names[0])
	}
	consequence := "No location has a majority, so the cluster survives the loss of any one, but no master saves edits without the WAN."
	if i := slices.IndexFunc(p.Offices, func(o Office) bool { return o.HoldsAll && o.WorksOffline }); i >= 0 {
		consequence = fmt.Sprintf("While %s is unreachable, replicas keep saving edits but do not sync.", p.Offices[i].Name)
	}
	return fmt.Sprintf("Masters: %s (leader), %s. The leader commits an edit in %s. %s",
		names[0], strings.Join(names[1:], ", "), FormatMillis(p.CommitMillis, p.CommitEstimated), consequence)
}

// FrontierLegend explains the columns of the frontier.
func (p *Plan) FrontierLegend() string {
	text := "Mean (per person) and worst are round trips to the nearest node. Waiting is the cost of that time."
	if slices.ContainsFunc(p.Frontier, func(point Point) bool { return point.Gap > 0 }) {
		text += " * Not proven optimal; increase --time-limit."
	}
	return text
}

// Change describes the nodes of point i of the frontier, as a difference from the point before it.
func (p *Plan) Change(i int) string {
	const maxNames = 4
	names := p.Frontier[i].Nodes
	if i > 0 {
		before := p.Frontier[i-1].Nodes
		names = append(missingFrom(before, names, "+"), missingFrom(names, before, "−")...)
	}
	if len(names) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames-1], ", "), len(names)-maxNames+1)
	}
	return strings.Join(names, ", ")
}

// missingFrom returns the names that list lacks, each with the prefix.
func missingFrom(list, names []string, prefix string) (out []string) {
	for _, name := range names {
		if !slices.Contains(list, name) {
			out = append(out, prefix+name)
		}
	}
	return out
}

// NodesIn returns the roles of the nodes in an office, such as "replica" or "3 masters", and their cost.
func (p *Plan) NodesIn(office string) (roles string, cost float64) {
	var list []string
	for _, n := range p.Nodes {
		if n.Office == office {
			list, cost = append(list, string(n.Role)), cost+n.Cost
		}
	}
	if len(list) > 1 {
		return count(len(list), "master", "masters"), cost
	}
	return strings.Join(list, ""), cost
}

// RoundTrip formats the round-trip time to the office's node. It is empty for a cloud region.
func (o Office) RoundTrip() string {
	if o.Cloud {
		return ""
	}
	return FormatMillis(o.Millis, o.Estimated)
}

// OfflineText returns "yes" or "no", or "" for a cloud region, where nobody works.
func (o Office) OfflineText() string {
	if o.Cloud {
		return ""
	}
	return o.Outcome.OfflineText()
}

// ShortName returns the name without a country code, for display next to the country.
func (o Office) ShortName() string { return strings.Replace(o.Name, " ("+o.Country+")", "", 1) }

func (p *Plan) showsEstimates() bool {
	return p.CommitEstimated || slices.ContainsFunc(p.Frontier, func(f Point) bool { return f.MeanEstimated || f.WorstEstimated })
}

// assumptions states every value that the list did not give, with the flag that changes it.
func (p *Plan) assumptions(list *List) (out []string) {
	o, e := p.Options, p.EstimateError
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if unpriced := slices.DeleteFunc(slices.Clone(list.offices), func(l listedOffice) bool { return l.cost != nil }); len(unpriced) > 0 {
		add("A node costs %g %s a month at the %s without a monthly cost in the list (--node-cost, --currency).",
			o.NodeCost, o.Currency, count(len(unpriced), "office", "offices"))
	}
	add("Each person waits for %s round trips a day (--requests), on %d days a month. "+
		"An hour of waiting costs %g %s (--hourly-cost).",
		FormatAmount(float64(o.Requests)), workingDays, o.HourlyCost, o.Currency)
	if hq := list.offices[list.headOffice()]; !hq.HeadOffice {
		reason := "the largest office"
		if list.currentHeadOffice != nil {
			reason = "as in the running cluster"
		}
		add("The head office is %s, %s (column head office).", hq.name(), reason)
	}
	add("The cluster has %s (--masters), only at the head office, in cloud regions or where the list allows it (columns cloud, masters).",
		count(o.Masters, "master", "masters"))
	add("Unless marked, an office has a reliable link and other offices can reach it (columns unreliable, nat). " +
		"Working offline is not priced: mark an office as unreliable to give it a replica.")
	add("A round trip takes 0.3 ms within a city. Between cities, times were measured between data centers in July 2020; office links are usually slower.")
	if p.EstimatedPairs > 0 {
		subject := "Some times that were compared but are not shown"
		if p.showsEstimates() {
			subject = "Times marked ~"
		}
		add("%s are estimated from distance (%s of %s of cities). "+
			"On %s measured pairs left out of the fit, the median error is %.1f %% (%.1f ms), "+
			"and 1 in 10 is off by more than %.0f %%.",
			subject, FormatAmount(float64(p.EstimatedPairs)), count(p.Pairs, "pair", "pairs"),
			FormatAmount(float64(e.Pairs)), e.MedianPercent, e.MedianMillis, e.P90Percent)
	}
	return out
}
