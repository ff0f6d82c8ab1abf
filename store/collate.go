package store

import (
	"bytes"
	"slices"
	"sync"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
)

// If the node's site has a language, each index with a collated field has a second, collated index. Only
// lists read it. Lookups, filters and decisions use the plain index, so they do not depend on the language
// or on the collation tables.

// collatedIndex is added to the ID of an index to give the ID of its collated index.
const collatedIndex = 0x8000

// isCollated reports whether f is sorted by the rules of a language. Codes are not: they have no language,
// and leaving them out saves an index row each.
func isCollated(e *crm.Entity, f *crm.Field) bool {
	if e == nil || e.SortLanguage == "" || f.Kind != crm.Text {
		return false
	}
	isCode := f.Series != "" || f.Name == "territory" || f.Unique && !slices.Contains(e.Title, f.Name)
	return !isCode
}

// hasCollated reports whether any of the named fields is collated.
func hasCollated(e *crm.Entity, fields []string) bool {
	return e != nil && e.SortLanguage != "" && slices.ContainsFunc(fields, func(name string) bool { return isCollated(e, e.Field(name)) })
}

// collationOf identifies the order of f's values. It is "" if f is not collated.
func collationOf(e *crm.Entity, f *crm.Field) string {
	if !isCollated(e, f) {
		return ""
	}
	return " " + e.SortLanguage + "/" + collate.CLDRVersion + "/" + collate.UnicodeVersion + "/" + norm.Version
}

// maxCollatedText is the number of bytes of a text that determine its position.
const maxCollatedText = 96

// appendSortKey appends the key by which lists order v, a value of f. Like the keys of [crm.AppendKey], no
// key is a prefix of another.
func appendSortKey(dst []byte, e *crm.Entity, f *crm.Field, v crm.Value) []byte {
	if v.Kind() != crm.Text || !isCollated(e, f) {
		return crm.AppendKey(dst, v)
	}
	pool := collatorPool(e.SortLanguage)
	c := pool.Get().(*collator)
	defer pool.Put(c)
	c.buffer.Reset()
	key := c.KeyFromString(&c.buffer, crm.Truncate(norm.NFC.String(v.Str()), maxCollatedText))
	for bytes.HasSuffix(key, noAccentWeight) { // the lowest weight, so dropping it shortens the key and keeps the order
		key = key[:len(key)-len(noAccentWeight)]
	}
	dst = append(dst, byte(crm.Text))
	for _, b := range key {
		if b <= 1 { // escape, so that 0 can end the key
			dst = append(dst, 1, b+1)
		} else {
			dst = append(dst, b)
		}
	}
	return append(dst, 0)
}

// noAccentWeight is the secondary weight of a letter without an accent (Unicode Technical Standard #10).
var noAccentWeight = []byte{0, 0x20}

// A collator belongs to one goroutine at a time.
type collator struct {
	*collate.Collator
	buffer collate.Buffer
}

var collatorPools sync.Map // *sync.Pool by language

func collatorPool(lang string) *sync.Pool {
	pool, ok := collatorPools.Load(lang)
	if !ok {
		tag := language.Make(lang)
		if base, _ := tag.Base(); slices.Contains([]string{"no", "nb", "nn"}, base.String()) {
			tag = language.Danish // the same alphabet; x/text sorts Norwegian Bokmål like English
		}
		pool, _ = collatorPools.LoadOrStore(lang, &sync.Pool{New: func() any { return &collator{Collator: collate.New(tag, collate.IgnoreCase)} }})
	}
	return pool.(*sync.Pool)
}
