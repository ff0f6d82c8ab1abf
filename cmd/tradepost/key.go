package main

import (
	"bytes"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
)

func (c *cli) keyCommand() *cobra.Command {
	return grouped(&cobra.Command{Use: "key", Short: "The keys of sealed fields"}, c.keyStatus(), c.keyRotate(), c.keyExport(), c.keyImport())
}

type keysText struct {
	SchemaVersion int `json:"schema_version"`
	api.KeysText
}

func (c *cli) printKeys(k api.KeysText) error {
	return c.print(keysText{schemaVersion, k}, func(w io.Writer) {
		if !k.Ready {
			fmt.Fprintln(w, "This node has no keys: sealed fields can be neither entered nor revealed here.")
		}
		if len(k.Roots) > 0 {
			g := columns("key", "in force from", "state")
			for _, r := range k.Roots {
				state := "for older values"
				switch {
				case r.Current && r.Part > 0:
					state = fmt.Sprintf("in force in %d territories", r.Part)
				case r.Current:
					state = "in force"
				case r.Dropped:
					state = "dropped"
				case r.From.After(c.now()):
					state = "not yet in force"
				}
				g.add(fmt.Sprintf("%08x", r.ID), r.From.UTC().Format("2006-01-02 15:04 UTC"), state)
			}
			g.render(w)
		}
		fmt.Fprintf(w, "Records whose keys are destroyed: %d\n", k.Forgotten)
	})
}

func (c *cli) keyStatus() *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show which keys this node has", Args: want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		k, err := api.Keys(cmd.Context())
		if err != nil {
			return err
		}
		return c.printKeys(k)
	}}
}

func (c *cli) keyRotate() *cobra.Command {
	return &cobra.Command{Use: "rotate", Short: "Make new keys, and have all values sealed anew",
		Long: `Make new keys at a master. They are in force after two minutes, when all masters
have them. Then the master that leads seals all values anew, in the background. The old
keys are dropped 90 days later. Export the keys again afterwards.`,
		Args: want(), RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.client()
			if err != nil {
				return err
			}
			k, err := api.RotateKeys(cmd.Context(), 0)
			if err != nil {
				return err
			}
			return c.printKeys(k)
		}}
}

func (c *cli) keyExport() *cobra.Command {
	var to string
	cmd := &cobra.Command{Use: "export", Short: "Write all keys for a safe, encrypted for one who can open them",
		Long: `Write all keys, encrypted for a recipient of the program age. Keep them apart from the
backups: a backup has sealed values only, and when all masters are lost nobody opens
these without the keys. The recipient's own key belongs into a safe, on paper.`,
		Example: `  age-keygen -o escrow.txt                                # prints the public key; keep escrow.txt in a safe
  tradepost key export --to age1… >tradepost-keys.age`,
		Args: want()}
	cmd.Flags().StringVar(&to, "to", "", "public key of the recipient, age1…")
	if err := cmd.MarkFlagRequired("to"); err != nil {
		panic(err)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		e, err := api.ExportKeys(cmd.Context(), to)
		if err != nil {
			return err
		}
		_, err = io.WriteString(c.stdout, e.Keys)
		return err
	}
	return cmd
}

func (c *cli) keyImport() *cobra.Command {
	var dir, identity string
	cmd := &cobra.Command{Use: "import FILE", Short: "Bring exported keys back to a master that is stopped",
		Long: `Bring the keys of an export back to the master in a directory, which must be stopped.
The keys of records that were erased since, as far as the master's data tell, stay
destroyed. Start the master then; the others take the keys from it.`,
		Example: `  tradepost key import tradepost-keys.age --dir /var/lib/tradepost --identity escrow.txt`,
		Args:    want("FILE")}
	cmd.Flags().StringVar(&dir, "dir", server.DefaultSettings().Dir, "the master's directory")
	cmd.Flags().StringVar(&identity, "identity", "", "file that age-keygen has written")
	if err := cmd.MarkFlagRequired("identity"); err != nil {
		panic(err)
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		escrow, err := c.readFile(args[0])
		if err != nil {
			return usage(args[0], "%s", reason(err))
		}
		who, err := c.readFile(identity)
		if err != nil {
			return usage("--identity", "%s", reason(err))
		}
		if err := server.ImportKeys(dir, bytes.NewReader(escrow), bytes.NewReader(who)); err != nil {
			return err
		}
		return c.printDone("imported", args[0])
	}
	return cmd
}
