package e2e

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/test/faultnet"
)

var workflowKills = flag.Int("workflow-kills", 4, "number of kills in TestWorkflow_SurvivesKillsAndPartitions; each has 500 edits")

// A webhookReceiver records the ID under which each message was delivered.
type webhookReceiver struct {
	mu       sync.Mutex
	ids      map[string]string // by type and record
	requests int
}

// startReceiver runs testdata/receiver.cjs, and adds the webhook "sync" for it.
func startReceiver(ctx context.Context, t *testing.T, cl *client.Client, modules string) *webhookReceiver {
	cmd := exec.Command("node", "testdata/receiver.cjs")
	cmd.Env, cmd.Stderr = append(os.Environ(), "NODE_PATH="+modules), os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	must(t, errors.Join(inErr, outErr, cmd.Start()))
	var reader sync.WaitGroup
	t.Cleanup(func() {
		must(t, in.Close())
		reader.Wait()
		must(t, cmd.Wait())
	})
	lines := bufio.NewScanner(out)
	lines.Scan()
	hook, err := cl.Webhooks().Create(ctx, api.NewWebhook{Name: "sync", URL: "http://127.0.0.1:" + lines.Text(), Events: []string{"contact.created"}})
	must(t, err)
	_, err = io.WriteString(in, hook.Secret)
	must(t, err)
	r := &webhookReceiver{ids: map[string]string{}}
	reader.Go(func() {
		for lines.Scan() {
			id, message, _ := strings.Cut(lines.Text(), " ")
			r.mu.Lock()
			if first, ok := r.ids[message]; id == "invalid" || ok && first != id {
				t.Errorf("%s: delivered as %q and as %s", message, first, id)
			}
			r.ids[message], r.requests = id, r.requests+1
			r.mu.Unlock()
		}
	})
	return r
}

// await waits for a number of distinct messages, and returns the number of requests.
func (r *webhookReceiver) await(ctx context.Context, t *testing.T, messages int) (requests int) {
	t.Helper()
	must(t, Await(ctx, fmt.Sprint(messages, " deliveries"), func() (bool, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		requests = r.requests
		return len(r.ids) >= messages, nil
	}))
	return requests
}

// The update is not idempotent, so a repeated step would show.
const countingWorkflow = `{name: count, entity: contact, trigger: {type: created}, steps: [
	{type: update, set: {title: "{{ title }}x"}}, {type: create, entity: activity, set: {subject: Welcome}}, {type: webhook, webhook: sync}]}`

// In each round, three branches make edits and are cut off from the masters halfway. When they have reconnected, the master
// that runs the jobs is killed in the middle of their backlog, and stays down until another has finished it. That master is
// the leader in every other round, and otherwise the only follower with the platform role.
func TestWorkflow_SurvivesKillsAndPartitions(t *testing.T) {
	const editsPerKill, messagesPerEdit = 500, 2
	modules, err := filepath.Abs("../../client/ts/node_modules")
	if _, statErr := os.Stat(modules); errors.Join(err, statErr) != nil {
		t.Skip("needs the npm package standardwebhooks: run make sdk")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(90+30**workflowKills)*time.Second)
	defer cancel()
	proxies := map[string]*faultnet.Proxy{}
	c := startSitesAt(ctx, t, 3, map[string][]string{"lisbon": {"iberia"}, "lyon": {"france"}, "oslo": {"nordics"}}, func(name string) (Location, error) {
		if name[0] != 'm' {
			return Location{}, nil
		}
		host := fmt.Sprintf("127.9%c.%d.%d", name[1], os.Getpid()>>8&0xff, os.Getpid()&0xff|1) // a loopback address unique to this test
		proxy, err := faultnet.Open(faultnet.Config{Listen: host + ":7500", Target: host + ":7400", Seed: 1})
		must(t, err)
		t.Cleanup(func() { must(t, proxy.Close()) })
		proxies[name] = proxy
		return Location{Host: host, Prefix: []string{"env", "TRADEPOST_ADVERTISE_SYNC=" + proxy.Addr()}}, nil
	})
	injectFault := func(text string) {
		script, err := faultnet.ParseScript(text)
		must(t, err)
		must(t, script.Run(ctx, proxies))
	}
	settings := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(settings, []byte("egress_allow: [127.0.0.1]\n"), 0o600))
	for _, p := range c.Masters {
		p.args = append(p.args, "--config", settings)
		must(t, p.Stop())
		must(t, p.Start())
		must(t, p.AwaitReady(ctx))
	}
	clientOf := func(p *Process) *client.Client {
		cl, err := p.Client()
		must(t, err)
		return cl
	}
	receiver := startReceiver(ctx, t, clientOf(c.Masters[0]), modules)
	_, err = clientOf(c.Masters[0]).Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: countingWorkflow}})
	must(t, err)

	branches := []*client.Client{clientOf(c.Replicas[0]), clientOf(c.Replicas[1]), clientOf(c.Replicas[2])}
	for round := range *workflowKills {
		leader, err := c.Leader(ctx)
		must(t, err)
		victim := c.Masters[(slices.Index(c.Masters, leader)+round%2)%len(c.Masters)]
		var wantNode crm.NodeID
		for _, p := range c.Masters {
			var s api.Status
			must(t, clientOf(p).Diagnostics().Status(ctx, &s))
			setPlatformRole(ctx, t, clientOf(leader), s.Node, p == victim)
			if p == victim && p != leader {
				wantNode = s.Node
			}
		}
		must(t, Await(ctx, "the assignment of the queue", func() (bool, error) {
			s, err := clientOf(leader).Jobs().QueueStatus(ctx)
			return err == nil && s.Node == wantNode, err
		}))
		for i := range editsPerKill {
			_, err := branches[i%len(branches)].Records().Create(ctx, "contact", api.Fields{"last_name": fmt.Sprint("Contact ", round*editsPerKill+i)}, 0)
			if must(t, err); i == editsPerKill/2 {
				injectFault("at 0s * down blackhole") // edits arrive, but their confirmations are lost
			} else if i == editsPerKill*3/5 {
				injectFault("at 0s * up blackhole")
			}
		}
		injectFault("at 0s * heal \n at 0s * reset")
		receiver.await(ctx, t, messagesPerEdit*(round*editsPerKill+editsPerKill*2/3))
		must(t, victim.Kill())
		receiver.await(ctx, t, messagesPerEdit*(round+1)*editsPerKill)
		must(t, victim.Start())
		must(t, victim.AwaitReady(ctx))
	}

	total := *workflowKills * editsPerKill
	var first []string
	for _, p := range c.Masters {
		var events []string
		for page, err := range clientOf(p).Events().Follow(ctx, client.EventQuery{Entities: []string{"activity"}, Limit: 1000}) {
			must(t, err)
			for _, ev := range page.Items {
				events = append(events, ev.ID+ev.Record)
			}
			if len(events) >= total && !page.HasMore {
				break
			}
		}
		if first == nil {
			first = events
		}
		if len(events) != total || !slices.Equal(events, first) {
			t.Errorf("%s has %d events, want the same %d on every master", p.Name, len(events), total)
		}
	}
	if reviews, _, err := clientOf(c.Masters[0]).Records().Page(ctx, "review", client.Query{}); err != nil || len(reviews.Items) > 0 {
		t.Errorf("got review items %v, %v, want none", reviews.Items, err)
	}
	effects := map[string]string{} // by contact
	for entity, field := range map[string]string{"contact": "title", "activity": "subject"} {
		for r, err := range clientOf(c.Masters[0]).Records().List(ctx, entity, client.Query{}) {
			must(t, err)
			effects[cmp.Or(r.Text("contact"), r.ID)] += r.Text(field)
		}
	}
	for id, got := range effects {
		if got != "xWelcome" && got != "Welcomex" || len(effects) != total {
			t.Fatalf("contact %s of %d has the effects %q, want each once for %d contacts", id, len(effects), got, total)
		}
	}
	t.Logf("%d kills and partitions: %d edits, each updated once and with one activity; %d messages verified under one ID each, in %d requests",
		*workflowKills, total, messagesPerEdit*total, receiver.await(ctx, t, messagesPerEdit*total))
}

func setPlatformRole(ctx context.Context, t *testing.T, cl *client.Client, n crm.NodeID, on bool) {
	service := discovery.Service{State: discovery.Off}
	if on {
		service.State = discovery.On
	}
	_, err := cl.Nodes().Update(ctx, n, api.NodeChange{Services: map[discovery.Role]discovery.Service{discovery.Platform: service}, Force: true})
	must(t, err)
}
