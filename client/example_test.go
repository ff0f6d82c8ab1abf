package client_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Create, update, read and delete a record.
func Example() {
	type Account struct {
		ID        string    `json:"id"`
		ETag      string    `json:"etag"`
		Name      string    `json:"name"`
		Employees int       `json:"number_of_employees"`
		Revenue   api.Money `json:"annual_revenue"`
	}
	ctx := context.Background()
	c := &client.Client{BaseURL: masterURL, Token: apiKey}

	created, err := c.Records().Create(ctx, "account", api.Fields{"name": "Quillfeather", "annual_revenue": "950000.25 EUR"}, 0)
	check(err)
	_, err = c.Records().Patch(ctx, "account", created.Item.ID, created.Item.ETag, api.Fields{"number_of_employees": 120}, 0)
	check(err)

	account, err := client.Get[Account](ctx, c, "account", created.Item.ID, client.ReadOptions{})
	check(err)
	fmt.Println(account.Name, account.Employees, account.Revenue.Amount)

	_, err = c.Records().Delete(ctx, "account", account.ID, account.ETag, 0)
	check(err)
	_, err = client.Get[Account](ctx, c, "account", account.ID, client.ReadOptions{})
	fmt.Println(crm.CodeOf(err))
	// Output:
	// Quillfeather 120 950000.25
	// deleted
}

// The iterator requests each page when the loop reaches it.
func ExampleList() {
	type Account struct {
		Name string `json:"name"`
	}
	ctx := context.Background()
	c := &client.Client{BaseURL: masterURL, Token: apiKey}
	for _, name := range []string{"Cedar Mills", "Alder Freight", "Birch Optics"} {
		_, err := c.Records().Create(ctx, "account", api.Fields{"name": name, "number_of_employees": 5000}, 0)
		check(err)
	}

	query := client.Query{Filter: "number_of_employees >= 1000", Sort: "name", Limit: 2}
	for account, err := range client.List[Account](ctx, c, "account", query) {
		check(err)
		fmt.Println(account.Name)
	}
	// Output:
	// Alder Freight
	// Birch Optics
	// Cedar Mills
}

// Store the key before you send the request, and you can retry safely even after a crash.
func ExampleClient_WithIdempotencyKey() {
	ctx := context.Background()
	c := &client.Client{BaseURL: masterURL, Token: apiKey}
	key, fields := rand.Text(), api.Fields{"name": "Harbor Dental"}

	first, err := c.WithIdempotencyKey(key).Records().Create(ctx, "account", fields, 0)
	check(err)
	retry, err := c.WithIdempotencyKey(key).Records().Create(ctx, "account", fields, 0)
	check(err)
	fmt.Println("same record:", first.Item.ID == retry.Item.ID)
	// Output: same record: true
}

// When its branch stops, the client continues at a master.
func ExampleFailover() {
	ctx := context.Background()
	c := &client.Client{BaseURL: branch.URL(), Token: apiKey, Failover: &client.Failover{}}
	created, err := c.Records().Create(ctx, "account", api.Fields{"name": "Thames Joinery"}, client.Wait(30*time.Second))
	check(err)

	check(branch.Stop())

	account, _, err := c.Records().Get(ctx, "account", created.Item.ID, client.ReadOptions{})
	check(err)
	fmt.Println(account.Text("name"), c.Failover.CurrentURL() == masterURL)
	// Output: Thames Joinery true
}

// Read the changes of accounts from the change feed, which only masters serve.
func ExampleEvents_Follow() {
	ctx := context.Background()
	c := &client.Client{BaseURL: masterURL, Token: apiKey}
	start, err := c.Events().Page(ctx, client.EventQuery{After: api.CursorNow})
	check(err)

	created, err := c.Records().Create(ctx, "account", api.Fields{"name": "Juniper Labs"}, 0)
	check(err)
	_, err = c.Records().Patch(ctx, "account", created.Item.ID, "", api.Fields{"rating": "hot"}, 0)
	check(err)

	for page, err := range c.Events().Follow(ctx, client.EventQuery{After: start.Next, Entities: []string{"account"}, Limit: 1}) {
		check(err)
		for _, event := range page.Items {
			fmt.Println(event.Entity, event.Type, event.Fields)
		}
		// An integration saves page.Next here, and stays in the loop to wait for new events.
		if !page.HasMore {
			break
		}
	}
	// Output:
	// account created []
	// account updated [rating]
}
