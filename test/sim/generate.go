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

// A Size sets the size of a generated script.
type Size struct {
	Masters      int
	Replicas     int
	Edits        int
	Contests     int // scenarios of colliding business operations; their edits and faults are additional
	Faults       int
	Reads        int
	Length       time.Duration // time span of the steps
	RelayOneIn   int           // one in this many scripts has a relay; 0 means none
	RestoreOneIn int           // one in this many scripts restores the masters from a backup; 0 means none
}

// DefaultSize is large enough to produce useful histories.
var DefaultSize = Size{Masters: 3, Replicas: 5, Edits: 380, Contests: 10, Faults: 20, Reads: 40, Length: 4 * time.Minute, RelayOneIn: 4, RestoreOneIn: 5}

// Generate creates a script from a seed. It contains bursts of edits at all branches and masters, on few
// enough records to cause conflicts, interleaved with reads, faults and recoveries.
func Generate(seed uint64, size Size) *Script {
	g := &generator{size: size, rngs: newRNGSet(seed), script: &Script{Seed: seed, Masters: size.Masters, Replicas: size.Replicas},
		records: map[string][]string{}, parents: map[string]string{}, grants: map[string][]string{}, deleted: map[string]bool{}}
	for i := range size.Replicas {
		_, g.grants[replicaName(i)] = initialTerritories(i)
	}
	territories := (clusterSize{replicas: size.Replicas}).territories()
	for i := range initialAccounts {
		n := strconv.Itoa(i)
		g.addRecord("account/a"+n, territories[i%len(territories)])
		g.addRecord("contact/c"+n, "account/a"+n)
		g.addRecord("opportunity/o"+n, "account/a"+n)
	}
	g.restoresMasters = oneIn(g.rngs.For("restored"), size.RestoreOneIn)
	g.add(0, "activate %d", int(syncproto.MaxVersion))
	g.relays()
	g.edits()
	g.merges()
	g.reads()
	g.faults()
	g.contests()
	g.followUps()
	slices.SortStableFunc(g.script.Steps, func(a, b Step) int { return int(a.At - b.At) })
	return g.script
}

// A generator builds a Script.
type generator struct {
	size       Size
	rngs       *rngSet
	script     *Script
	records    map[string][]string // record names by entity
	parents    map[string]string   // record → account and account → territory, assuming that all edits are accepted
	grants     map[string][]string // replica → territories, assuming that all edits are accepted
	deleted    map[string]bool     // deleted records, assuming that all edits are accepted
	editCount  int
	fieldCount int
	relay      string // the branch that acts as a relay, or ""

	restoresMasters bool // the script restores the masters from a backup
}

func (g *generator) addRecord(name, parent string) {
	entity, _, _ := strings.Cut(name, "/")
	g.records[entity] = append(g.records[entity], name)
	g.parents[name] = parent
}

// pickHolder returns a replica that is expected to hold both the edit's record and its destination
// territory, or hq if there is none.
func (g *generator) pickHolder(r *rand.Rand, spec string) string {
	words := strings.Fields(spec)
	at, to := words[1], destination(words)
	if words[0] == "make" {
		_, at, _ = strings.Cut(words[2], "=")
	}
	for g.parents[at] != "" {
		at = g.parents[at]
	}
	var holders []string
	for i := range g.size.Replicas {
		if granted := g.grants[replicaName(i)]; slices.Contains(granted, at) && (to == "" || slices.Contains(granted, to)) {
			holders = append(holders, replicaName(i))
		}
	}
	if len(holders) == 0 {
		return headOffice
	}
	return pick(r, holders)
}

// isDeleted reports whether a record or one of its parents is deleted.
func (g *generator) isDeleted(name string) bool {
	for ; name != ""; name = g.parents[name] {
		if g.deleted[name] {
			return true
		}
	}
	return false
}

// track updates the expected locations of records and grants after an edit.
func (g *generator) track(words []string) {
	switch to := destination(words); {
	case to != "":
		g.parents[words[1]] = to
	case words[0] == "delete":
		g.deleted[words[1]] = true
	case words[0] == "restore":
		delete(g.deleted, words[1])
	case words[0] == "link":
		g.parents[words[1]] = words[3]
	case words[0] == "grant":
		g.grants[words[1]] = append(slices.Clone(g.grants[words[1]]), words[2])
	case words[0] == "revoke":
		g.grants[words[1]] = slices.DeleteFunc(slices.Clone(g.grants[words[1]]), func(t string) bool { return t == words[2] })
	}
}

// destination returns the territory that an edit moves an account to, or "".
func destination(words []string) string {
	if words[0] == "set" && words[2] == "territory" {
		return words[3]
	}
	return ""
}

// oneIn returns true with probability 1/n, and false if n is 0.
func oneIn(r *rand.Rand, n int) bool { return n > 0 && r.IntN(n) == 0 }

// relays makes one branch a relay in some scripts, and grants it the territories of two other branches.
func (g *generator) relays() {
	r := g.rngs.For("relays")
	if g.size.Replicas < 3 || !oneIn(r, g.size.RelayOneIn) {
		return
	}
	branches := r.Perm(g.size.Replicas)
	g.relay = replicaName(branches[0])
	for _, t := range append(slices.Clone(regions), replicaName(branches[1]), replicaName(branches[2])) {
		g.editCount++
		g.add(time.Second+randomUpTo(r, 2*time.Second), "edit %s %d grant %s %s", headOffice, g.editCount, g.relay, t)
		g.track([]string{"grant", g.relay, t})
	}
	randomUpTo(r, g.size.Length/4) // unused draw; removing it would change the script of every known seed
	g.add(4*time.Second+randomUpTo(r, g.size.Length/8), "relay %s", g.relay)
}

// add appends a step. Scripts have millisecond resolution.
func (g *generator) add(at time.Duration, format string, args ...any) {
	g.script.Steps = append(g.script.Steps, Step{At: at.Round(time.Millisecond), Words: strings.Fields(fmt.Sprintf(format, args...))})
}

func (g *generator) replica(r *rand.Rand) string { return replicaName(r.IntN(g.size.Replicas)) }
func (g *generator) master(r *rand.Rand) string  { return masterName(r.IntN(g.size.Masters)) }

// pickRecord returns a random record. Half of the time it is one of a few hot records, and it is rarely a
// deleted one.
func (g *generator) pickRecord(r *rand.Rand, entity string) string {
	list := slices.DeleteFunc(slices.Clone(g.records[entity]), func(name string) bool { return g.isDeleted(name) && r.IntN(4) > 0 })
	if len(list) == 0 {
		list = g.records[entity]
	}
	if r.IntN(2) == 0 {
		return list[r.IntN(min(3, len(list)))]
	}
	return pick(r, list)
}

// edits adds edits in bursts, so that they overlap and are batched.
func (g *generator) edits() {
	r := g.rngs.For("edits")
	at := time.Second
	pause := g.size.Length * 4 / time.Duration(max(1, g.size.Edits))
	for g.editCount < g.size.Edits {
		at += randomUpTo(r, 2*pause)
		for n := 1 + r.IntN(7); n > 0 && g.editCount < g.size.Edits; n-- {
			g.oneEdit(r, at+randomUpTo(r, 150*time.Millisecond))
		}
	}
}

func (g *generator) oneEdit(r *rand.Rand, at time.Duration) {
	g.editCount++
	spec := g.userEdit(r)
	node := g.pickHolder(r, spec)
	switch n := r.IntN(30); {
	case n == 0:
		node, spec = headOffice, g.adminEdit(r)
	case n < 3:
		node = headOffice
	case n == 3:
		node = g.replica(r) // this replica may not hold the record
	}
	g.track(strings.Fields(spec))
	oldOption := ""
	if r.IntN(4) == 0 {
		oldOption = fmt.Sprintf("old=%d ", 1+r.IntN(3))
	}
	g.add(at, "edit %s %d %s%s", node, g.editCount, oldOption, spec)
}

// merges adds steps to some scripts that merge accounts, edit them under the old ID and unmerge them.
func (g *generator) merges() {
	r := g.rngs.For("merges")
	if !oneIn(r, 3) {
		return
	}
	for range 2 + r.IntN(8) {
		source, target := g.pickRecord(r, "account"), g.pickRecord(r, "account")
		if source == target {
			continue
		}
		at := randomUpTo(r, g.size.Length)
		specs := []string{
			"merge " + source + " " + target,
			"set " + source + " description",
			"make contact/m" + strconv.Itoa(g.editCount) + " account=" + source,
			"restore " + source,
		}
		for _, spec := range specs {
			if !strings.HasPrefix(spec, "merge") && r.IntN(2) == 0 {
				continue
			}
			g.editCount++
			g.add(at, "edit %s %d %s", g.pickHolder(r, spec), g.editCount, spec)
			at += randomUpTo(r, g.size.Length/8)
		}
	}
}

// userEdit returns a random edit that any user can make.
func (g *generator) userEdit(r *rand.Rand) string {
	account, contact, opportunity := g.pickRecord(r, "account"), g.pickRecord(r, "contact"), g.pickRecord(r, "opportunity")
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
		return fmt.Sprintf("move %s stage %d", opportunity, r.IntN(10))
	case n < 61:
		return fmt.Sprintf("set %s legal_name", account)
	case n < 64:
		return fmt.Sprintf("clear %s description", account)
	case n < 70:
		return fmt.Sprintf("delete %s", pick(r, []string{account, contact, contact, opportunity, opportunity, g.pickRecord(r, "contact")}))
	case n < 76:
		deletedNames := slices.Sorted(maps.Keys(g.deleted))
		return fmt.Sprintf("restore %s", pick(r, append(deletedNames, account, contact, opportunity)))
	case n < 80:
		return fmt.Sprintf("set %s territory %s", account, g.territory(r))
	case n < 82:
		return fmt.Sprintf("link %s account %s", contact, account)
	}
	return g.createEdit(r, account)
}

var tags = []string{"vip", "late", "new", "gold", "press"}

// territory returns a random region or the home territory of a random branch.
func (g *generator) territory(r *rand.Rand) string {
	if r.IntN(4) == 0 {
		return g.replica(r)
	}
	return pick(r, regions)
}

// createEdit returns an edit that creates a record named after the edit number. External IDs come from a
// small set, so that different branches sometimes use the same one.
func (g *generator) createEdit(r *rand.Rand, account string) string {
	kind := pick(r, []string{"account", "contact", "contact", "order", "order", "activity", "opportunity", "case"})
	name := fmt.Sprintf("%s/e%d", kind, g.editCount)
	parent, extra := account, " account="+account
	if kind == "account" {
		parent = g.territory(r)
		extra = " territory=" + parent
	}
	if r.IntN(5) == 0 {
		extra += fmt.Sprintf(" external_id=x%d", r.IntN(6))
	}
	if len(g.records[kind]) < 40 {
		g.addRecord(name, parent)
	}
	if kind == "order" && g.editCount%4 > 0 { // an order that uses the site's allocation
		quantity := g.editCount % 4
		extra += fmt.Sprintf(" status=confirmed total=%d ; make order_line/l%d order=%s product=product/p quantity=%d",
			10*(1+quantity), g.editCount, name, quantity)
	}
	return fmt.Sprintf("make %s%s", name, extra)
}

// adminEdit returns a random edit that only the masters accept.
func (g *generator) adminEdit(r *rand.Rand) string {
	if g.fieldCount < 4 && r.IntN(4) == 0 {
		g.fieldCount++
		return fmt.Sprintf("field extra%d %d", g.fieldCount, 300+g.fieldCount)
	}
	if r.IntN(3) == 0 {
		return fmt.Sprintf("set allocation/%s granted %d", g.replica(r), r.IntN(20))
	}
	return fmt.Sprintf("%s %s %s", pick(r, []string{"grant", "grant", "revoke"}), g.replica(r), pick(r, regions))
}

// reads adds reads, node snapshots and, in half of the scripts, trims.
func (g *generator) reads() {
	r := g.rngs.For("looks")
	for i := range g.size.Reads {
		at := randomUpTo(r, g.size.Length)
		if i%8 == 7 {
			g.add(at, "snapshot %s", g.replica(r))
			continue
		}
		switch level := pick(r, []string{"local", "local", "session", "session", "leader", "bounded"}); level {
		case "bounded":
			g.add(at, "read %s bounded %d", g.replica(r), 3000+r.IntN(20000))
		default:
			g.add(at, "read %s %s", g.replica(r), level)
		}
	}
	if r.IntN(2) == 0 {
		for range 3 {
			g.add(randomUpTo(r, g.size.Length), "trim")
		}
	}
}
