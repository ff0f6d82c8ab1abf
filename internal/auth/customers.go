package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// A CustomerKey is how a customer gets in at one node: nobody else's disk has it.
type CustomerKey struct {
	Email    string               `json:"email"`              // as it was then: with another address it is void
	Password string               `json:"password,omitempty"` // hash of [Passwords]; "": none
	Set      time.Time            `json:"set,omitzero"`       // when the password was
	Links    map[string]time.Time `json:"links,omitempty"`    // SHA-256 of the secret of each link as hex, and when it ends
}

// For makes the key one for who has the e-mail address: nothing of who had it with another one lets in.
func (k *CustomerKey) For(email string) {
	if k.Email != email {
		*k = CustomerKey{Email: email}
	}
	if k.Links == nil {
		k.Links = map[string]time.Time{}
	}
}

// CustomerKeys are the files ID.json of a directory, one for each customer who was let in. They may be
// used by several goroutines at once, but by one process.
type CustomerKeys struct {
	Dir string

	mu sync.Mutex // is held while a file changes
}

func (c *CustomerKeys) path(id string) string { return filepath.Join(c.Dir, id+".json") }

// Get returns the key of a customer, an empty one if there is none.
func (c *CustomerKeys) Get(id string) (k CustomerKey, err error) {
	data, err := readSecret(c.path(id))
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil {
		return k, fmt.Errorf("key of the customer %s: %w", id, err)
	}
	return k, nil
}

// Change has edit change a customer's key and writes it before it returns. An error of edit leaves it as
// it was.
func (c *CustomerKeys) Change(id string, edit func(*CustomerKey) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, err := c.Get(id)
	if err == nil {
		err = edit(&k)
	}
	if err != nil {
		return err
	}
	data, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return replaceFile(c.path(id), append(data, '\n'), secretMode)
}

// Drop removes a customer's key, if there is one.
func (c *CustomerKeys) Drop(id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := os.Remove(c.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Customers returns who has a key, in no order.
func (c *CustomerKeys) Customers() (ids []string, err error) {
	files, err := os.ReadDir(c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if id, ok := strings.CutSuffix(f.Name(), ".json"); ok {
			ids = append(ids, id)
		}
	}
	return ids, err
}
