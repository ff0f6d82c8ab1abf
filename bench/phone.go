package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

const opScreenPop = "from a signed call event to the agent's event stream, with the caller matched and the call durable"

var phoneCalls = section{name: "phone", title: "Phone", operations: []string{opScreenPop}, measure: (*bench).measureScreenPop}

// A callCenter is a phone line with one agent, who listens to the change stream.
type callCenter struct {
	admin  *client.Client
	line   api.PhoneLine
	events *bufio.Scanner
}

func (b *bench) measureScreenPop(ctx context.Context) (err error) {
	node := &sampleNode{cluster: cluster{dir: filepath.Join(b.dir, "phone")}, records: b.nodeRecords}
	defer func() { err = errors.Join(err, node.close()) }()
	if err := node.open(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	var c callCenter
	if c.admin, err = node.members[0].client(); err != nil {
		return err
	}
	if err := c.open(ctx); err != nil {
		return err
	}
	var times []time.Duration
	for contact, err := range c.admin.Records().List(ctx, "contact", client.Query{Filter: "phone != null"}) {
		if err != nil {
			return err
		}
		took, err := c.timeCall(ctx, contact.ID, contact.Text("phone"))
		if err != nil {
			return err
		}
		if times = append(times, took); len(times) == 15*b.edits {
			break
		}
	}
	calls := len(times)
	slices.Sort(times)
	p99 := times[calls*99/100]
	b.note("a single master with %s records, and %d calls", formatThousands(float64(b.nodeRecords)), calls)
	summary := "p50 " + formatDuration(times[calls/2]) + ", p99 " + formatDuration(p99)
	out := row{operation: opScreenPop, clients: 1, ours: summary}
	b.add(atMost(out, p99, 50*time.Millisecond, 20*time.Millisecond, formatDuration))
	return nil
}

// open adds the line and starts the stream, which ends with ctx.
func (c *callCenter) open(ctx context.Context) error {
	const agent = "agent@example.com"
	user, err := c.admin.Records().Create(ctx, "user", api.Fields{"name": "Agent", "email": agent, "roles": []string{"sales"}}, 0)
	if err != nil {
		return err
	}
	token, err := c.admin.Users().CreateToken(ctx, "user", user.Item.ID)
	if err != nil {
		return err
	}
	err = poll(ctx, func() (err error) { // until the node has its encryption keys
		line := api.PhoneLine{Name: "sales", Agents: []string{agent}, PhoneSettings: api.PhoneSettings{Provider: "generic"}}
		c.line, err = c.admin.Phone().SaveLine(ctx, line)
		return err
	})
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, "GET", c.admin.BaseURL+"/api/v1/changes", nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+token.Token)
	resp, err := http.DefaultClient.Do(r)
	if err == nil {
		c.events = bufio.NewScanner(resp.Body)
	}
	return err
}

func (c *callCenter) timeCall(ctx context.Context, id, number string) (time.Duration, error) {
	start := time.Now()
	ringing := api.CallEvent{CallID: id, Status: api.CallRinging, Number: number}
	r, err := client.NewCallEventRequest(ctx, c.admin.BaseURL+"/phone/"+c.line.Name, c.line.Secret, start, ringing)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("call event: %s", resp.Status)
	}
	for c.events.Scan() {
		if c.events.Text() == "event: call" && c.events.Scan() {
			took, call := time.Since(start), api.Call{}
			err := json.Unmarshal([]byte(strings.TrimPrefix(c.events.Text(), "data: ")), &call)
			return took, cmp.Or(err, c.checkMatch(ctx, call, id))
		}
	}
	return 0, cmp.Or(c.events.Err(), errors.New("the change stream ended"))
}

// checkMatch returns an error unless the call is linked to the contact, or the sample has given its number to others too.
func (c *callCenter) checkMatch(ctx context.Context, call api.Call, contact string) error {
	var activity struct{ Contact string }
	if err := c.admin.Do(ctx, "GET", "/api/v1/activity/"+call.Activity, nil, &activity); err != nil || activity.Contact == contact {
		return err
	}
	var hits api.Items[api.SearchHit]
	searchPath := "/api/v1/search?entity=contact&q=" + url.QueryEscape(call.Number)
	if err := c.admin.Do(ctx, "GET", searchPath, nil, &hits); err != nil || len(hits.Items) > 1 && activity.Contact == "" {
		return err
	}
	return fmt.Errorf("the call from %s is linked to contact %q, not %s", call.Number, activity.Contact, contact)
}
