package sample

import "github.com/tradepost-crm/tradepost/crm"

// A User is an employee whose ID, name and email address do not depend on the seed.
type User struct {
	ID          crm.RecordID
	Name, Email string
}

var (
	// Salesperson has the sales role at the first site and owns the busiest accounts there.
	Salesperson = newUser("Olivia Bennett", "olivia.bennett@tradepost.example")

	// Admin has the admin role and works at head office.
	Admin = newUser("Alex Morgan", "alex.morgan@tradepost.example")
)

func newUser(name, email string) User {
	return User{ID: crm.RecordID{}.Derive("sample user " + email), Name: name, Email: email}
}
