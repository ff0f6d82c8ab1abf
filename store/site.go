package store

import (
	"bytes"
	"cmp"

	"github.com/tradepost-crm/tradepost/crm"
)

// Site returns [Options.Site].
func (r *Reader) Site() string { return r.base.f.opts.Site }

// SiteLanguage returns the language tag of [Options.Site], or "".
func (r *Reader) SiteLanguage() string {
	return r.base.Schema().EntityByID(crm.EntitySite).SortLanguage
}

// SiteCountry returns the country of the site with that name, or of [Options.Site] if name is "". It
// returns "" if the site is unknown or has no country. The result does not depend on the actor's
// permissions.
func (r *Reader) SiteCountry(name string) (string, error) {
	e := r.base.Schema().EntityByID(crm.EntitySite)
	id, ok, err := r.base.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(cmp.Or(name, r.base.f.opts.Site)))
	if !ok || err != nil {
		return "", err
	}
	site, err := r.base.Record(e.ID, id)
	if err != nil {
		return "", err
	}
	return site.Value(crm.SiteCountry).Str(), nil
}

// metaSortLanguage names the meta entry with the language of the file's collated indexes. It is stored so
// that a process that does not know the node's site can verify them.
const metaSortLanguage = "sort_language"

// siteLanguage returns the language of [Options.Site], and whether it differs from the one that the file is
// sorted by.
func (tx *Tx) siteLanguage() (language string, changed bool, err error) {
	if tx.f.opts.Site == "" {
		return "", false, nil
	}
	for site, err := range tx.Scan(crm.EntitySite) {
		if crm.CodeOf(err) == crm.CodeCorrupt {
			return "", false, nil // keep the order until a repair writes the record again
		} else if err != nil {
			return "", false, err
		}
		if site.Value(crm.SiteName).Str() == tx.f.opts.Site {
			language = site.Value(crm.SiteLanguage).Str()
		}
	}
	stored, err := tx.Meta(metaSortLanguage)
	return language, err == nil && language != string(stored), err
}

// adoptSiteLanguage stores a changed language of the site and marks the schema as stale, so that the
// collated indexes are rebuilt like any other changed index.
func (tx *Tx) adoptSiteLanguage() error {
	language, changed, err := tx.siteLanguage()
	if !changed {
		return err
	}
	tx.schemaStale = true
	return tx.SetMeta(metaSortLanguage, []byte(language))
}

// upgradeLanguage rebuilds the collated indexes of a file that comes from a site with another language, as a
// snapshot or a backup can.
func (db *DB) upgradeLanguage() error {
	changed := false
	err := db.View(func(tx *Tx) (err error) { _, changed, err = tx.siteLanguage(); return err })
	if !changed {
		return err
	}
	return db.Update((*Tx).adoptSiteLanguage)
}

// CompareNames orders two names as a list of records would.
func (r *Reader) CompareNames(a, b string) int {
	e := r.base.Schema().EntityByID(crm.EntitySite)
	key := func(s string) []byte { return appendSortKey(nil, e, e.FieldByID(crm.SiteName), crm.TextValue(s)) }
	return bytes.Compare(key(a), key(b))
}
