// Package field has a constant for the name of every built-in and system field, so that the compiler checks the names
// that code passes to crm.Row and crm.Entity. Entities whose fields have the same name share the constant.
//
// After you add a field, regenerate the constants with
//
//	go test ./crm/catalog -update
package field
