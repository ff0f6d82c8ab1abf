package fleet

import (
	"slices"
	"time"

	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// validateSiteLanguage refuses a site's language unless it is a BCP 47 tag. The only option that the tag may
// have is a collation type, as in de-u-co-phonebk.
func validateSiteLanguage(_ *store.Reader, req *crm.Request, _ time.Time) error {
	for _, op := range req.Ops {
		if op.Entity != crm.EntitySite {
			continue
		}
		text := op.Draft().Value(crm.SiteLanguage).Str()
		tag, err := language.Parse(text)
		isOption := func(x language.Extension) bool { return x.String() != "u-co-"+tag.TypeForKey("co") }
		if text != "" && (err != nil || slices.ContainsFunc(tag.Extensions(), isOption)) {
			return app.Invalid("language", "%q is not a language code such as sv, sk or pt-BR", app.Truncate(text))
		}
	}
	return nil
}
