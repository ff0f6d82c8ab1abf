package access

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server"
)

func keyCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "key", Short: "Manage field encryption keys"}, keyStatus(c), keyRotate(c), keyExport(c), keyImport(c))
}

type keysOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.KeyringStatus
}

func printKeys(c *cli.Env, k api.KeyringStatus) error {
	return c.Print(keysOutput{cli.SchemaVersion, k}, func(w io.Writer) {
		if !k.Ready {
			fmt.Fprintln(w, "This node has no active keys, so it cannot write encrypted fields.")
		}
		if len(k.Roots) > 0 {
			g := cli.NewGrid("key", "active from", "state")
			for _, r := range k.Roots {
				state := "decrypt only"
				switch {
				case r.Current && r.Territories > 0:
					state = fmt.Sprintf("active in %d territories", r.Territories)
				case r.Current:
					state = "active"
				case r.Dropped:
					state = "dropped"
				case r.Orphaned:
					state = "decrypt only; the masters lack it"
				case r.From.After(c.Now()):
					state = "pending"
				}
				if r.Exported && !r.Dropped {
					state += ", exported"
				}
				g.Add(fmt.Sprintf("%08x", r.ID), r.From.UTC().Format("2006-01-02 15:04 UTC"), state)
			}
			g.Render(w)
		}
		fmt.Fprintf(w, "Records with destroyed keys: %d\n", k.Destroyed)
	})
}

func keyStatus(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show the field encryption keys on this node", Args: cli.WantArgs(),
		Example: `  tradepost operator key status`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			k, err := api.Keys().Status(cmd.Context())
			if err != nil {
				return err
			}
			return printKeys(c, k)
		}}
}

func keyRotate(c *cli.Env) *cobra.Command {
	var keysLost bool
	cmd := &cobra.Command{Use: "rotate", Short: "Rotate the keys and re-encrypt all values",
		Example: `  tradepost operator key rotate`,
		Long: `Generate new field encryption keys on a master. They become active after two minutes, when
all masters have them. A master then re-encrypts all values in the background. The old
keys are dropped after 90 days, unless a branch or a review item may still need them.

Run "tradepost operator key export" again after each rotation.

A master that was restored without its keys refuses to rotate. If the keys are permanently
lost, pass --keys-lost to create new ones. Values under the lost keys stay unreadable.`,
		Args: cli.WantArgs(), RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			k, err := rotateKeys(cmd.Context(), api, keysLost)
			if err != nil {
				return err
			}
			return printKeys(c, k)
		}}
	cmd.Flags().BoolVar(&keysLost, cli.KeysLostFlag, false, "create keys although the master has none, because they are permanently lost")
	return cmd
}

func rotateKeys(ctx context.Context, cl *client.Client, keysLost bool) (api.KeyringStatus, error) {
	if keysLost {
		return cl.Keys().ReplaceLost(ctx)
	}
	return cl.Keys().Rotate(ctx, 0)
}

func keyExport(c *cli.Env) *cobra.Command {
	var recipient string
	cmd := &cobra.Command{Use: "export", Short: "Export all keys to an encrypted escrow file",
		Long: `Write all field encryption keys to standard output, encrypted to an age public key.

Backups contain only the encrypted values. If all masters are lost, those values cannot be
decrypted without this export. Store it separately from your backups, and keep a paper
copy of the age private key in a safe.`,
		Example: `  age-keygen -o escrow.txt                                # prints the public key; keep escrow.txt in a safe
  tradepost operator key export --to age1… >tradepost-keys.age`,
		Args: cli.WantArgs()}
	cmd.Flags().StringVar(&recipient, "to", "", "age public key of the recipient (age1…)")
	if err := cmd.MarkFlagRequired("to"); err != nil {
		panic(err)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		e, err := api.Keys().Export(cmd.Context(), recipient)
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
	cmd := &cobra.Command{Use: "import FILE", Short: "Import exported keys into a stopped master",
		Long: `Import keys from "tradepost operator key export" into the data directory of a stopped
master. If the master has a record of an erasure made after the export, the keys of the
erased records are not restored.

Start the master afterward. The other nodes get the keys from it.`,
		Example: `  tradepost operator key import tradepost-keys.age --dir /var/lib/tradepost --identity escrow.txt`,
		Args:    cli.WantArgs("FILE")}
	cmd.Flags().StringVar(&dir, "dir", "", "data directory of the master (default: from TRADEPOST_DIR or TRADEPOST_CONFIG, or ./tradepost-data)")
	cmd.Flags().StringVar(&identity, "identity", "", "age private key file created by age-keygen")
	if err := cmd.MarkFlagRequired("identity"); err != nil {
		panic(err)
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		exported, err := cli.ReadKeyExports(c, args, "--identity", identity)
		if err != nil {
			return err
		}
		dir, err := c.DataDir(dir)
		if err != nil {
			return err
		}
		if err := server.ImportKeys(dir, exported); err != nil {
			return err
		}
		return cli.PrintDone(c, "imported", args[0])
	}
	return cmd
}
