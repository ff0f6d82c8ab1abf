package main

import (
	"strings"
	"testing"
)

func TestDependents_ShownBeforeRetiring(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "saved_view", "name=Hot", "entity=lead", `filter=rating == "hot"`)
	wantContains(t, mustRun(t, d, "schema", "dependents", "lead", "--field", "rating"), `saved view "Hot"`)
	mustRun(t, d, "schema", "field", "edit", "lead", "rating", "--remove-option", "cold")
	for _, command := range []string{"schema field edit lead rating --remove-option hot", "schema field retire lead rating"} {
		wantContains(t, tradepost(t, d, "", strings.Fields(command)...).stderr, `lead.rating is used by saved view "Hot"`, "--yes")
	}
	wantContains(t, mustRun(t, d, "schema", "field", "retire", "lead", "rating", "--yes"), "retire")
}
