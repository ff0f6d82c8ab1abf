package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/test/acmetest"
)

const healthy = `\bhealthy\b`

// A guide holds the commands of the deployment guide that have not been run yet.
type guide struct {
	t     *testing.T
	lines []string // each ends with "# on MACHINE"
}

func readGuide(t *testing.T) *guide {
	text, err := os.ReadFile("../../docs/operations/deployment.md")
	must(t, err)
	g := &guide{t: t}
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(string(text), -1) {
		g.lines = append(g.lines, strings.Split(block[1], "\n")...)
	}
	if len(g.lines) > 12 {
		t.Fatalf("the guide has %d commands, want at most 12", len(g.lines))
	}
	return g
}

// next returns the next command, which the guide must assign to m.
func (g *guide) next(m *machine) string {
	g.t.Helper()
	line, ok := strings.CutSuffix(g.lines[0], "# on "+m.name)
	if !ok {
		g.t.Fatalf("the next command is not for %s: %s", m.name, line)
	}
	g.t.Logf("%s$ %s", m.name, line)
	g.lines = g.lines[1:]
	return line
}

// addNodes runs `node add` at master, and then the command that it printed at each machine. It returns a function that
// restarts the last machine's node without its environment.
func (g *guide) addNodes(master *machine, machines ...*machine) (restart func()) {
	g.t.Helper()
	printed := regexp.MustCompile(`tradepost join \S+ --start`).FindAllString(master.run(g.next(master)), -1)
	if len(printed) != len(machines) {
		g.t.Fatalf("node add printed %d commands, want %d", len(printed), len(machines))
	}
	for i, m := range machines {
		_, stop := m.start(strings.Replace(g.next(m), "tradepost join TOKEN --start", printed[i], 1), `Initialized`)
		m.await("tradepost status", healthy)
		restart = func() {
			stop()
			m.start("tradepost serve", `\S`)
			m.await("tradepost user list", "grace@")
		}
	}
	return restart
}

// A companyNetwork has three servers on the WAN, an office behind NAT, and an office that has only an HTTP proxy.
type companyNetwork struct {
	hq1, hq2, hq3          *machine
	router, lisbon, laptop *machine
	proxy, lagos           *machine
}

func newCompanyNetwork(ctx context.Context, t *testing.T) companyNetwork {
	for _, program := range []string{"tinyproxy", "prometheus", "certutil", "chromium", "node"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	w := newWan(t)
	add := func(name string) *machine { return newMachine(ctx, t, w, name) }
	n := companyNetwork{add("hq1"), add("hq2"), add("hq3"), add("router"), add("lisbon"), add("laptop"), add("proxy"), add("lagos")}

	at := addNetns(t, w).Location()
	acme := acmetest.Start(t, acmetest.Config{IP: at.Host, Prefix: at.Prefix, Dial: at.Dial})
	var publicNames string
	for _, m := range []*machine{n.hq1, n.hq2, n.hq3} {
		acme.AddName(t, m.name+".example.com", m.Host)
		publicNames += fmt.Sprintf("%s %s.example.com\n", m.Host, m.name)
		m.env = append(m.env, "TRADEPOST_ACME_DIRECTORY="+acme.Directory, "SSL_CERT_FILE="+acme.RootsFile)
	}
	for _, m := range []*machine{n.hq1, n.hq2, n.hq3, n.lisbon, n.proxy} {
		m.setHosts(publicNames)
	}

	moveToLAN(n.router, n.lisbon, n.laptop)
	n.router.run("sysctl net.ipv4.ip_forward=1")
	n.router.run(`nft 'table ip office {
		chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }
		chain firewall { type filter hook forward priority 0; oifname eth0 tcp dport != 443 drop; }
	}'`)

	moveToLAN(n.proxy, n.lagos)
	n.lagos.setHosts(lanGateway + " proxy\n")
	n.proxy.write("tinyproxy.conf", "Port 3128\nConnectPort 443\nTimeout 60\nLogLevel Info\n")
	n.proxy.start("tinyproxy -d -c tinyproxy.conf", "Accepting connections")

	// Pebble's root takes the place of the public roots that a browser comes with.
	n.laptop.setHosts(publicNames + n.lisbon.Host + " lisbon.crm.internal\n")
	n.laptop.write("public.crt", string(acme.CA))
	n.laptop.run("mkdir -p .pki/nssdb")
	n.laptop.run("certutil -d sql:.pki/nssdb -N --empty-password")
	n.laptop.run("certutil -d sql:.pki/nssdb -A -t C,, -n public -i public.crt")
	n.laptop.env = append(n.laptop.env, "SCREENSHOTS="+os.Getenv("SCREENSHOTS"))
	return n
}

// visit returns the command line that performs a step of web/test/visit.mjs in Chromium.
func visit(t *testing.T, args ...string) string {
	script, err := filepath.Abs("../../web/test/visit.mjs")
	must(t, err)
	return fmt.Sprintf("node '%s' '%s'", script, strings.Join(args, "' '"))
}

func TestDeploymentGuide(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	n, g := newCompanyNetwork(ctx, t), readGuide(t)
	const lisbonURL = "https://lisbon.crm.internal"

	setupLink, _ := n.hq1.start(g.next(n.hq1), `https://hq1\.example\.com/\S*#\S+`)
	n.hq1.await("tradepost status", healthy)
	n.laptop.run(visit(t, "setup", setupLink))
	g.addNodes(n.hq1, n.hq2, n.hq3)
	restartLisbon := g.addNodes(n.hq1, n.lisbon)
	restartLagos := g.addNodes(n.hq1, n.lagos)
	t.Log("\n" + n.hq2.await("tradepost node list", "(?s)("+healthy+".*){5}"))

	invitation := regexp.MustCompile(lisbonURL + `/\S*#\S+`).FindString(n.hq1.run(g.next(n.hq1)))
	if _, err := n.laptop.try(visit(t, "accept", invitation)); !strings.Contains(fmt.Sprint(err), "ERR_CERT_AUTHORITY_INVALID") {
		t.Fatalf("before it trusts the web CA, the browser must refuse %q; got %v", invitation, err)
	}
	n.laptop.run(visit(t, "download", "https://hq1.example.com/web-ca", "web-ca.crt"))
	n.laptop.run(g.next(n.laptop))
	n.laptop.run(visit(t, "accept", invitation))
	n.laptop.run(visit(t, "createAccount", lisbonURL, "Tejo Tiles"))
	n.hq3.await("tradepost record list account", "Tejo Tiles")

	restartLagos()
	n.lagos.write("offer.txt", "40 nets")
	idIn := regexp.MustCompile(`[0-9a-f-]{36}`).FindString
	account := idIn(n.lagos.run("tradepost record create account name='Lekki Nets'"))
	file := idIn(n.lagos.run("tradepost record file add account " + account + " offer.txt"))
	n.hq3.await("tradepost record file get "+file, "40 nets")
	if held := n.lagos.run("tradepost record list account"); strings.Contains(held, "Tejo Tiles") {
		t.Errorf("Lagos holds a customer of Lisbon:\n%s", held)
	}

	n.hq1.run(g.next(n.hq1))
	n.hq1.start(g.next(n.hq1), "Server is ready")
	const query = "promtool query instant http://127.0.0.1:9090 "
	n.hq1.await(query+"'sum(up)'", "=> 3 ")
	for _, metric := range []string{"request_latency_seconds", "rtt_seconds", "lag_seconds"} {
		expr := fmt.Sprintf(`'max by (peer_site) (tradepost_node_%s{peer_site=~"lisbon|lagos"})'`, metric)
		t.Logf("%s\n%s", expr, n.hq1.await(query+expr, `(?s)(=> \d.*){2}`))
	}
	if len(g.lines) > 0 {
		t.Errorf("commands of the guide were not run: %q", g.lines)
	}

	masters := []*Netns{n.hq1.Netns, n.hq2.Netns, n.hq3.Netns}
	must(t, n.router.Cut(ctx, Both, masters...))
	n.laptop.run(visit(t, "createAccount", lisbonURL, "Alfama Glass"))
	restartLisbon()
	n.laptop.run(visit(t, "createAccount", lisbonURL, "Belem Boats"))
	if held := n.hq3.run("tradepost record list account"); strings.Contains(held, "Alfama") {
		t.Fatalf("the WAN was not cut:\n%s", held)
	}
	must(t, n.router.Heal(ctx, Both, masters...))
	n.hq3.await("tradepost record list account", `(?s)((Alfama|Belem).*){2}`)
}
