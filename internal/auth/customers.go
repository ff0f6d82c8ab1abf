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

// A CustomerKey holds a customer's portal credentials. It is stored on one node only.
type CustomerKey struct {
	Email         string               `json:"email"`              // address at the time of issue; the key is invalid once the address changes
	Password      string               `json:"password,omitempty"` // hash from [Passwords]; "" if there is no password
	PasswordSetAt time.Time            `json:"set,omitzero"`       // when the password was set
	SignInLinks   map[string]time.Time `json:"links,omitempty"`    // expiry of each sign-in link, by the hex SHA-256 of its secret
}

// BindEmail ties the key to an email address. Credentials issued for a different address are discarded.
func (k *CustomerKey) BindEmail(email string) {
	if k.Email != email {
		*k = CustomerKey{Email: email}
	}
	if k.SignInLinks == nil {
		k.SignInLinks = map[string]time.Time{}
	}
}

// CustomerKeys stores one ID.json file per portal customer in a directory. It is safe for concurrent use
// within one process.
type CustomerKeys struct {
	Dir string

	mu sync.Mutex // held while a file is modified
}

func (c *CustomerKeys) path(id string) string { return filepath.Join(c.Dir, id+".json") }

// Get returns a customer's key, or an empty key if there is none. A damaged file counts as none, so that
// it admits nobody, and a new invitation can replace it.
func (c *CustomerKeys) Get(id string) (k CustomerKey, err error) {
	data, err := readSecret(c.path(id))
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err == nil && json.Unmarshal(data, &k) != nil {
		return CustomerKey{}, nil
	}
	if err != nil {
		return k, fmt.Errorf("read key of customer %s: %w", id, err)
	}
	return k, nil
}

// Update applies edit to a customer's key and saves it before returning. If edit fails, the key is
// unchanged.
func (c *CustomerKeys) Update(id string, edit func(*CustomerKey) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, err := c.Get(id)
	if err == nil {
		err = edit(&k)
	}
	if err != nil {
		return err
	}
	return c.save(id, k)
}

func (c *CustomerKeys) save(id string, k CustomerKey) error {
	data, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return replaceFile(c.path(id), append(data, '\n'), secretMode)
}

// Add saves a customer's key, unless they have one.
func (c *CustomerKeys) Add(id string, k CustomerKey) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, err := os.Stat(c.path(id)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return c.save(id, k)
}

// Delete removes a customer's key, if there is one.
func (c *CustomerKeys) Delete(id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := os.Remove(c.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Customers returns the IDs of the customers who have a key, in no particular order.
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
