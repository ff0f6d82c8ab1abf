package store

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func openAtSite(t testing.TB, path, site string) *DB {
	t.Helper()
	db, err := Open(path, Options{Site: site, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func siteRecord(n int, name, language string) *crm.Record {
	r := newRecord(crm.EntitySite, recordID(n), crm.Shared, 3)
	setCell(r, crm.SiteName, crm.TextValue(name))
	if language != "" {
		setCell(r, crm.SiteLanguage, crm.TextValue(language))
	}
	return r
}

// listNames pages through the accounts, two at a time. It also returns the most records that a page examined.
func listNames(t *testing.T, db *DB, j *Journal, filter, sort string) (names []string, scanned int) {
	t.Helper()
	read(t, db, j, func(r *Reader) (err error) {
		q := query.List{Entity: r.Schema().Entity("account"), Limit: 2}
		if q.Sort, err = query.ParseSort(q.Entity, sort); err != nil {
			return err
		}
		if q.Where, err = query.Parse(r.Schema(), q.Entity, filter); err != nil {
			return err
		}
		for {
			page, err := r.List(q)
			for _, rec := range page.Records {
				names = append(names, rec.Value(accountName).Str())
			}
			if q.Cursor, scanned = page.Next, max(scanned, page.Scanned); q.Cursor == "" {
				return err
			}
		}
	})
	return names, scanned
}

func TestList_SortsByLanguage(t *testing.T) {
	for lang, order := range map[string]string{
		"":                "Åberg Adam Öst Pia Zorn",
		"sv":              "adam Berg Zorn Åberg ärla Öst",
		"no":              "Berg Zorn Ærø Øst Ås",
		"fi":              "Aalto Zorn Åberg Äijälä Öst",
		"pl":              "Lutz Łada Zyx Źle Żak",
		"cs":              "Cyril Čech Hus Chalupa",
		"hu":              "Cukor Csak Ozora Ödön",
		"sk":              "Cibula Čierny Dub Hora Chata Ivan Sova Šanca",
		"es":              "Nube Nuez Ñandú Oca",
		"de":              "Mueller Muff Muller Müller Mutter",
		"de-u-co-phonebk": "Mueller Müller Muff Muller",
		"tr":              "Cuma Çam Işık İnce",
		"zh":              "阿里 北京 上海 中国",
	} {
		t.Run(lang, func(t *testing.T) {
			db, j, want := openAtSite(t, filepath.Join(t.TempDir(), "base.db"), "here"), openJournal(t), strings.Fields(order)
			put(t, db, append(metadataRecords(1, accountEntity()), siteRecord(1, "here", "da"), siteRecord(2, "there", "cs"))...)
			for i, name := range want {
				r := account(100-i, 16, 2, name)
				setCell(r, accountCity, crm.TextValue(name))
				if i%2 == 0 {
					put(t, db, r)
					continue
				}
				view(t, db, func(tx *Tx) error {
					return j.Update(func(jtx *JournalTx) error { return jtx.PutOverlay(tx.Schema(), r) })
				})
			}
			put(t, db, siteRecord(1, "here", lang))
			if got, scanned := listNames(t, db, j, "", "name"); !slices.Equal(got, want) || scanned > 3 {
				t.Errorf("by name: %q, examining %d records for a page; want %q from the index", got, scanned, want)
			}
			for _, c := range [][2]string{{"", "city"}, {`name >= "a"`, "name"}} {
				if got, _ := listNames(t, db, j, c[0], c[1]); !slices.Equal(got, want) {
					t.Errorf("filter and sort %q: %q, want %q", c, got, want)
				}
			}
			slices.Reverse(want)
			if got, _ := listNames(t, db, j, "", "-name"); !slices.Equal(got, want) {
				t.Errorf("descending: %q, want %q", got, want)
			}
			checkBase(t, db)
			checkJournal(t, db, j)
		})
	}
}

func TestList_FileFromAnotherSite(t *testing.T) {
	path, j := filepath.Join(t.TempDir(), "base.db"), openJournal(t)
	db := openAtSite(t, path, "stockholm")
	records := append(metadataRecords(1, accountEntity()),
		siteRecord(1, "stockholm", "sv"), siteRecord(2, "berlin", "de"),
		account(3, 16, 2, "Öst"), account(4, 16, 2, "Zorn"))
	put(t, db, records...)
	list := func(cursor string) (page Page, err error) {
		read(t, db, j, func(r *Reader) error {
			e := r.Schema().Entity("account")
			page, err = r.List(query.List{Entity: e, Sort: []query.Key{{Field: e.Field("name")}}, Limit: 1, Cursor: cursor})
			return nil
		})
		return page, err
	}
	swedish, err := list("")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{{"", "Zorn"}, {"berlin", "Öst"}} {
		db.Close()
		db = openAtSite(t, path, c[0])
		if got, _ := listNames(t, db, j, "", "name"); got[0] != c[1] {
			t.Errorf("at site %q: %q, want %s first", c[0], got, c[1])
		}
		checkBase(t, db)
	}
	if _, err := list(swedish.Next); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("a cursor of another language gives %v, want code invalid", err)
	}
}

func TestSortKey_AgreesWithCollator(t *testing.T) {
	rnd, letters := rand.New(rand.NewPCG(1, 2)), []rune("aAáäåcChHéèêz -1ßกเไ北あ한😀")
	word := func() (s string) {
		for range 1 + rnd.IntN(3) {
			s += string(letters[rnd.IntN(len(letters))])
		}
		return s
	}
	f := &crm.Field{Kind: crm.Text}
	for _, lang := range []string{"sv", "sk", "fr-CA", "th", "ja"} {
		e, c := &crm.Entity{SortLanguage: lang}, collate.New(language.Make(lang), collate.IgnoreCase)
		for range 3000 {
			a, b := word(), word()
			x, y := appendSortKey(nil, e, f, crm.TextValue(a)), appendSortKey(nil, e, f, crm.TextValue(b))
			var buf collate.Buffer
			got := bytes.Compare(x, y)
			misordered := got != 0 && got != bytes.Compare(c.KeyFromString(&buf, a), c.KeyFromString(&buf, b))
			if misordered || bytes.IndexByte(x, 0) != len(x)-1 {
				t.Fatalf("%s: %q and %q have the keys %x and %x", lang, a, b, x, y)
			}
		}
	}
}
