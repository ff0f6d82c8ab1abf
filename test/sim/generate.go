package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
)

// A Size says how much a generated Script holds.
type Size struct {
	Masters  int
	Replicas int
	Edits    int
	Faults   int
	Looks    int
	Length   time.Duration // over which all of it is spread
	Relays   int           // in one of so many Scripts a branch serves others; 0: in none
	Restores int           // in one of so many the masters are restored from a backup; 0: in none
}

// DefaultSize is what a history is worth something from.
var DefaultSize = Size{Masters: 3, Replicas: 5, Edits: 380, Faults: 20, Looks: 40, Length: 4 * time.Minute, Relays: 4, Restores: 5}

// Generate makes a Script from a seed: bursts of edits at all branches and at
// head office, on few enough records that they meet, readers who look in
// between, and faults with their ends.
func Generate(seed uint64, size Size) *Script {
	g := &generator{size: size, dice: newDice(seed), s: &Script{Seed: seed, Masters: size.Masters, Replicas: size.Replicas},
		records: map[string][]string{}, lives: map[string]string{}, holds: map[string][]string{}, gone: map[string]bool{}}
	for i := range size.Replicas {
		_, g.holds[replicaName(i)] = holdings(i)
	}
	territories := (plan{replicas: size.Replicas}).territories()
	for i := range accounts {
		n := strconv.Itoa(i)
		g.made("account/a"+n, territories[i%len(territories)])
		g.made("contact/c"+n, "account/a"+n)
		g.made("opportunity/o"+n, "account/a"+n)
	}
	g.restored = oneIn(g.dice.For("restored"), size.Restores)
	g.add(0, "activate %d", int(syncproto.MaxVersion))
	g.relays()
	g.edits()
	g.merges()
	g.looks()
	g.faults()
	slices.SortStableFunc(g.s.Steps, func(a, b Step) int { return int(a.At - b.At) })
	return g.s
}

// A generator writes a Script.
type generator struct {
	size    Size
	dice    *dice
	s       *Script
	records map[string][]string // by entity
	lives   map[string]string   // record → account, and account → territory, as far as edits are decided as asked
	holds   map[string][]string // replica → territories, as far as edits are decided as asked
	gone    map[string]bool     // deleted records, likewise
	edit    int
	fields  int
	relay   string // the branch that serves others; "": none does

	restored bool // the masters are restored
}

func (g *generator) made(name, home string) {
	entity, _, _ := strings.Cut(name, "/")
	g.records[entity] = append(g.records[entity], name)
	g.lives[name] = home
}

// holder returns a replica that holds the record a wish is about, and the territory
// that it is to move to, as far as the generator can tell; head office if there is
// none.
func (g *generator) holder(r *rand.Rand, wish string) string {
	words := strings.Fields(wish)
	at, to := words[1], destination(words)
	if words[0] == "make" {
		_, at, _ = strings.Cut(words[2], "=")
	}
	for g.lives[at] != "" {
		at = g.lives[at]
	}
	var holders []string
	for i := range g.size.Replicas {
		if granted := g.holds[replicaName(i)]; slices.Contains(granted, at) && (to == "" || slices.Contains(granted, to)) {
			holders = append(holders, replicaName(i))
		}
	}
	if len(holders) == 0 {
		return headOffice
	}
	return pick(r, holders)
}

// dead reports whether a record is deleted, or what it belongs to.
func (g *generator) dead(name string) bool {
	for ; name != ""; name = g.lives[name] {
		if g.gone[name] {
			return true
		}
	}
	return false
}

// decided notes where records and grants are after a wish.
func (g *generator) decided(wish []string) {
	switch to := destination(wish); {
	case to != "":
		g.lives[wish[1]] = to
	case wish[0] == "delete":
		g.gone[wish[1]] = true
	case wish[0] == "restore":
		delete(g.gone, wish[1])
	case wish[0] == "link":
		g.lives[wish[1]] = wish[3]
	case wish[0] == "grant":
		g.holds[wish[1]] = append(slices.Clone(g.holds[wish[1]]), wish[2])
	case wish[0] == "revoke":
		g.holds[wish[1]] = slices.DeleteFunc(slices.Clone(g.holds[wish[1]]), func(t string) bool { return t == wish[2] })
	}
}

// destination is the territory that a wish moves an account to, "" if it moves none.
func destination(words []string) string {
	if words[0] == "set" && words[2] == "territory" {
		return words[3]
	}
	return ""
}

// oneIn reports whether this is the one of n; of 0 none is.
func oneIn(r *rand.Rand, n int) bool { return n > 0 && r.IntN(n) == 0 }

// relays puts down, in some Scripts, that a branch becomes a relay: it is granted
// what two others hold.
func (g *generator) relays() {
	r := g.dice.For("relays")
	if g.size.Replicas < 3 || !oneIn(r, g.size.Relays) {
		return
	}
	branches := r.Perm(g.size.Replicas)
	g.relay = replicaName(branches[0])
	for _, t := range append(slices.Clone(regions), replicaName(branches[1]), replicaName(branches[2])) {
		g.edit++
		g.add(time.Second+upTo(r, 2*time.Second), "edit %s %d grant %s %s", headOffice, g.edit, g.relay, t)
		g.decided([]string{"grant", g.relay, t})
	}
	upTo(r, g.size.Length/4) // an unused draw: without it every known seed would make another Script
	g.add(4*time.Second+upTo(r, g.size.Length/8), "relay %s", g.relay)
}

// add puts a step down. Milliseconds are as fine as a Script is.
func (g *generator) add(at time.Duration, format string, args ...any) {
	g.s.Steps = append(g.s.Steps, Step{At: at.Round(time.Millisecond), Words: strings.Fields(fmt.Sprintf(format, args...))})
}

func (g *generator) replica(r *rand.Rand) string { return replicaName(r.IntN(g.size.Replicas)) }
func (g *generator) master(r *rand.Rand) string  { return masterName(r.IntN(g.size.Masters)) }

// some returns a record: one of the hot few half of the time, and seldom one that
// is deleted.
func (g *generator) some(r *rand.Rand, entity string) string {
	list := slices.DeleteFunc(slices.Clone(g.records[entity]), func(name string) bool { return g.dead(name) && r.IntN(4) > 0 })
	if len(list) == 0 {
		list = g.records[entity]
	}
	if r.IntN(2) == 0 {
		return list[r.IntN(min(3, len(list)))]
	}
	return pick(r, list)
}

// edits puts down bursts of edits: people come in groups, and batches too.
func (g *generator) edits() {
	r := g.dice.For("edits")
	at := time.Second
	pause := g.size.Length * 4 / time.Duration(max(1, g.size.Edits))
	for g.edit < g.size.Edits {
		at += upTo(r, 2*pause)
		for n := 1 + r.IntN(7); n > 0 && g.edit < g.size.Edits; n-- {
			g.oneEdit(r, at+upTo(r, 150*time.Millisecond))
		}
	}
}

func (g *generator) oneEdit(r *rand.Rand, at time.Duration) {
	g.edit++
	what := g.wish(r)
	who := g.holder(r, what)
	switch n := r.IntN(30); {
	case n == 0:
		who, what = headOffice, g.decree(r)
	case n < 3:
		who = headOffice
	case n == 3:
		who = g.replica(r) // who may not hold it
	}
	g.decided(strings.Fields(what))
	old := ""
	if r.IntN(4) == 0 {
		old = fmt.Sprintf("old=%d ", 1+r.IntN(3))
	}
	g.add(at, "edit %s %d %s%s", who, g.edit, old, what)
}

// merges puts down, in some Scripts, that accounts are merged, edited under the old id and
// parted again.
func (g *generator) merges() {
	r := g.dice.For("merges")
	if !oneIn(r, 3) {
		return
	}
	for range 2 + r.IntN(8) {
		gone, into := g.some(r, "account"), g.some(r, "account")
		if gone == into {
			continue
		}
		at := upTo(r, g.size.Length)
		for _, what := range []string{"merge " + gone + " " + into, "set " + gone + " description", "make contact/m" + strconv.Itoa(g.edit) + " account=" + gone, "restore " + gone} {
			if !strings.HasPrefix(what, "merge") && r.IntN(2) == 0 {
				continue
			}
			g.edit++
			g.add(at, "edit %s %d %s", g.holder(r, what), g.edit, what)
			at += upTo(r, g.size.Length/8)
		}
	}
}

// wish is what a person may ask for.
func (g *generator) wish(r *rand.Rand) string {
	account, contact, sale := g.some(r, "account"), g.some(r, "contact"), g.some(r, "opportunity")
	switch n := r.IntN(100); {
	case n < 20:
		return fmt.Sprintf("set %s description", account)
	case n < 26:
		return fmt.Sprintf("set %s description ; add %s %d", contact, contact, 1+r.IntN(9))
	case n < 38:
		return fmt.Sprintf("add %s %d", contact, 1+r.IntN(9))
	case n < 42:
		return fmt.Sprintf("spend %s %d", contact, 1+r.IntN(20))
	case n < 48:
		return fmt.Sprintf("tag %s %s%s", pick(r, []string{account, contact}), pick(r, []string{"+", "+", "-"}), pick(r, tags))
	case n < 51:
		return fmt.Sprintf("tags %s %s", account, pick(r, tags))
	case n < 57:
		return fmt.Sprintf("move %s stage %d", sale, r.IntN(10))
	case n < 61:
		return fmt.Sprintf("set %s legal_name", account)
	case n < 64:
		return fmt.Sprintf("clear %s description", account)
	case n < 70:
		return fmt.Sprintf("delete %s", pick(r, []string{account, contact, contact, sale, sale, g.some(r, "contact")}))
	case n < 76:
		dead := slices.Sorted(maps.Keys(g.gone))
		return fmt.Sprintf("restore %s", pick(r, append(dead, account, contact, sale)))
	case n < 80:
		return fmt.Sprintf("set %s territory %s", account, g.territory(r))
	case n < 82:
		return fmt.Sprintf("link %s account %s", contact, account)
	}
	return g.creation(r, account)
}

var tags = []string{"vip", "late", "new", "gold", "press"}

// territory is one of the regions, or a branch's own.
func (g *generator) territory(r *rand.Rand) string {
	if r.IntN(4) == 0 {
		return g.replica(r)
	}
	return pick(r, regions)
}

// creation makes something new; its name is the edit's. External ids are few, so
// that branches give the same one.
func (g *generator) creation(r *rand.Rand, account string) string {
	kind := pick(r, []string{"account", "contact", "contact", "order", "order", "activity", "opportunity", "case"})
	name := fmt.Sprintf("%s/e%d", kind, g.edit)
	home, extra := account, " account="+account
	if kind == "account" {
		home = g.territory(r)
		extra = " territory=" + home
	}
	if r.IntN(5) == 0 {
		extra += fmt.Sprintf(" external_id=x%d", r.IntN(6))
	}
	if len(g.records[kind]) < 40 {
		g.made(name, home)
	}
	if kind == "order" && g.edit%4 > 0 { // that draws on what its site was given
		extra += fmt.Sprintf(" status=confirmed total=%d ; make order_line/l%d order=%s product=product/p quantity=%d", 10*(1+g.edit%4), g.edit, name, g.edit%4)
	}
	return fmt.Sprintf("make %s%s", name, extra)
}

// decree is what only head office may ask for.
func (g *generator) decree(r *rand.Rand) string {
	if g.fields < 4 && r.IntN(4) == 0 {
		g.fields++
		return fmt.Sprintf("field extra%d %d", g.fields, 300+g.fields)
	}
	if r.IntN(3) == 0 {
		return fmt.Sprintf("set allowance/%s granted %d", g.replica(r), r.IntN(20))
	}
	return fmt.Sprintf("%s %s %s", pick(r, []string{"grant", "grant", "revoke"}), g.replica(r), pick(r, regions))
}

// looks puts down readers, and instants at which a node's state is compared.
func (g *generator) looks() {
	r := g.dice.For("looks")
	for i := range g.size.Looks {
		at := upTo(r, g.size.Length)
		if i%8 == 7 {
			g.add(at, "stock %s", g.replica(r))
			continue
		}
		switch level := pick(r, []string{"local", "local", "session", "session", "leader", "bounded"}); level {
		case "bounded":
			g.add(at, "look %s bounded %d", g.replica(r), 3000+r.IntN(20000))
		default:
			g.add(at, "look %s %s", g.replica(r), level)
		}
	}
	if r.IntN(2) == 0 {
		for range 3 {
			g.add(upTo(r, g.size.Length), "trim")
		}
	}
}
