// This plug-in gives a discount on order lines with a large quantity.
package main

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/app/plugin/kit"
)

// tiers is sorted by quantity.
var tiers = []struct{ quantity, percent float64 }{{10, 5}, {50, 10}, {100, 15}}

func init() {
	kit.Hook("order_line", updateDiscount)
	kit.Action("apply", applyToOrder)
	kit.Panel("next-tier", nextTiers)
}

func main() {}

func discountFor(line kit.Record) (percent float64) {
	for _, tier := range tiers {
		if line.Number("quantity") >= tier.quantity {
			percent = tier.percent
		}
	}
	return percent
}

// updateDiscount adjusts the discount to the quantity, unless a user has entered another discount.
// A discount of 0, or that of the previous quantity, does not count as entered.
func updateDiscount(c *kit.Call) error {
	current, want := c.Record.Number("discount"), discountFor(c.Record)
	if current != want && (current == 0 || current == discountFor(c.Old)) {
		c.Set("discount", want)
	}
	return nil
}

// applyToOrder raises every line's discount to its tier, for example in an order that is older than the plug-in.
func applyToOrder(c *kit.Call) error {
	for _, line := range c.Find("order_line", "order", c.Record.ID()) {
		if want := discountFor(line); want > line.Number("discount") {
			c.Update("order_line", line.ID(), kit.Fields{"discount": want})
		}
	}
	return nil
}

// nextTiers shows, for up to 20 lines, how many more units earn a better discount.
func nextTiers(c *kit.Call) (rows []kit.Row) {
	for _, line := range c.Find("order_line", "order", c.Record.ID()) {
		for _, tier := range tiers {
			if missing := tier.quantity - line.Number("quantity"); missing > 0 && tier.percent > line.Number("discount") {
				hint := fmt.Sprintf("%.6g more for %g%% off", missing, tier.percent)
				rows = append(rows, kit.Row{Label: cmp.Or(line.Text("description"), "Line"), Value: hint})
				break
			}
		}
	}
	return rows[:min(len(rows), 20)]
}
