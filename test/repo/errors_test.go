package repo

import (
	"regexp"
	"testing"

	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
)

// codeConstant matches the declaration of an error code: a constant of type crm.Code, or one whose value
// starts with "auth/".
var codeConstant = regexp.MustCompile(`(?m)^\s*(?:const )?[cC]ode\w+\s+(?:(?:crm\.)?Code\s+= "([a-z_]+)"|= "(auth/[a-z_]+)")`)

// TestErrorCatalog checks that the catalog lists each code that the source declares exactly once, and no
// others.
func TestErrorCatalog(t *testing.T) {
	declared := map[crm.Code]bool{}
	forEachSource(t, func(file, _ string) {
		for _, m := range codeConstant.FindAllStringSubmatch(linesWith(readFile(t, file), `= "`), -1) {
			declared[crm.Code(m[1]+m[2])] = true
		}
	})
	for info := range errcode.All() {
		if !declared[info.Code] {
			t.Errorf("%s is listed twice in the catalog, or no constant declares it", info.Code)
		}
		delete(declared, info.Code)
	}
	for code := range declared {
		t.Errorf("%s is missing from errcode.Catalog", code)
	}
}
