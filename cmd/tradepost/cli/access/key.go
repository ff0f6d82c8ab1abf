package access

import (
	"bytes"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

func keyCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "key", Short: "The keys of sealed fields"}, keyStatus(c), keyRotate(c), keyExport(c), keyImport(c))
}

type keysText struct {
	SchemaVersion int `json:"schema_version"`
	api.KeysText
}

func printKeys(c *cli.Env, k api.KeysText) error {
	return c.Print(keysText{cli.SchemaVersion, k}, func(w io.Writer) {
		if !k.Ready {
			fmt.Fprintln(w, "This node has no keys: sealed fields can be neither entered nor revealed here.")
		}
		if len(k.Roots) > 0 {
			g := cli.Columns("key", "in force from", "state")
			for _, r := range k.Roots {
				state := "for older values"
				switch {
				case r.Current && r.Part > 0:
					state = fmt.Sprintf("in force in %d territories", r.Part)
				case r.Current:
					state = "in force"
				case r.Dropped:
					state = "dropped"
				case r.From.After(c.Now()):
					state = "not yet in force"
				}
				g.Add(fmt.Sprintf("%08x", r.ID), r.From.UTC().Format("2006-01-02 15:04 UTC"), state)
			}
			g.Render(w)
		}
		fmt.Fprintf(w, "Records whose keys are destroyed: %d\n", k.Forgotten)
	})
}

func keyStatus(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show which keys this node has", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		k, err := api.Keys(cmd.Context())
		if err != nil {
			return err
		}
		return printKeys(c, k)
	}}
}

func keyRotate(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "rotate", Short: "Make new keys, and have all values sealed anew",
		Long: `Make new keys at a master. They are in force after two minutes, when all masters
have them. Then the master that leads seals all values anew, in the background. The old
keys are dropped 90 days later. Export the keys again afterwards.`,
		Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			k, err := api.RotateKeys(cmd.Context(), 0)
			if err != nil {
				return err
			}
			return printKeys(c, k)
		}}
}

func keyExport(c *cli.Env) *cobra.Command {
	var to string
	cmd := &cobra.Command{Use: "export", Short: "Write all keys for a safe, encrypted for one who can open them",
		Long: `Write all keys, encrypted for a recipient of the program age. Keep them apart from the
backups: a backup has sealed values only, and when all masters are lost nobody opens
these without the keys. The recipient's own key belongs into a safe, on paper.`,
		Example: `  age-keygen -o escrow.txt                                # prints the public key; keep escrow.txt in a safe
  tradepost key export --to age1… >tradepost-keys.age`,
		Args: cli.Want()}
	cmd.Flags().StringVar(&to, "to", "", "public key of the recipient, age1…")
	if err := cmd.MarkFlagRequired("to"); err != nil {
		panic(err)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		e, err := api.ExportKeys(cmd.Context(), to)
		if err != nil {
			return err
		}
		_, err = io.WriteString(c.Stdout, e.Keys)
		return err
	}
	return cmd
}

func keyImport(c *cli.Env) *cobra.Command {
	var dir, identity string
	cmd := &cobra.Command{Use: "import FILE", Short: "Bring exported keys back to a master that is stopped",
		Long: `Bring the keys of an export back to the master in a directory, which must be stopped.
The keys of records that were erased since, as far as the master's data tell, stay
destroyed. Start the master then; the others take the keys from it.`,
		Example: `  tradepost key import tradepost-keys.age --dir /var/lib/tradepost --identity escrow.txt`,
		Args:    cli.Want("FILE")}
	cmd.Flags().StringVar(&dir, "dir", config.Default().Dir, "the master's directory")
	cmd.Flags().StringVar(&identity, "identity", "", "file that age-keygen has written")
	if err := cmd.MarkFlagRequired("identity"); err != nil {
		panic(err)
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		escrow, err := c.ReadFile(args[0])
		if err != nil {
			return cli.Usage(args[0], "%s", cli.Reason(err))
		}
		who, err := c.ReadFile(identity)
		if err != nil {
			return cli.Usage("--identity", "%s", cli.Reason(err))
		}
		if err := server.ImportKeys(dir, bytes.NewReader(escrow), bytes.NewReader(who)); err != nil {
			return err
		}
		return cli.PrintDone(c, "imported", args[0])
	}
	return cmd
}
