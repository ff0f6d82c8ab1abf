package access

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A cosigner is another node that has signed a checkpoint.
type cosigner struct {
	Signer   string `json:"signer"`
	Site     string `json:"site"`
	SameSite bool   `json:"same_site"` // at the same site as the node that owns the log
}

func cosignersOf(checkpoint audit.Checkpoint) ([]cosigner, error) {
	origin, err := auth.ParseIdentity(checkpoint.Origin)
	if err != nil {
		return nil, err
	}
	var cosigners []cosigner
	for _, name := range checkpoint.Signers[1:] {
		id, err := auth.ParseIdentity(name)
		if err != nil {
			return nil, err
		}
		cosigners = append(cosigners, cosigner{name, id.Site, id.Site == origin.Site})
	}
	return cosigners, nil
}

func formatCosigners(cosigners []cosigner) string {
	if len(cosigners) == 0 {
		return "none (signed only by the node itself)"
	}
	var texts []string
	for _, c := range cosigners {
		location := "site " + c.Site
		if c.SameSite {
			location = "same site"
		}
		texts = append(texts, fmt.Sprintf("%s (%s)", c.Signer, location))
	}
	return strings.Join(texts, "; ")
}

func auditCosign(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "cosign FILE", Short: "Co-sign an inclusion proof from another node", Args: cli.WantArgs("FILE"),
		Long: `Add this node's signature to a proof that another node created with "tradepost audit prove
--published". The proof must be consistent with the tree heads (signed entry counts and
root hashes) that the other node published, which are fetched from --addr.

Run this command on a node at a different site, whose private key is not available to
anyone who could change the log.`,
		Example: `  tradepost audit cosign entry-1234.txt > entry-1234-cosigned.txt`,
	}
	dir := addAuditDirFlag(c, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ca, err := auth.LoadCACert(dir())
		if err != nil {
			return err
		}
		self, err := auth.LoadNodeCert(dir(), ca)
		if err != nil {
			return err
		}
		p, verifiers, err := readProof(c, args[0], ca)
		if err != nil {
			return err
		}
		checkpoint, err := p.Check(verifiers)
		if err != nil {
			return err
		}
		owner, err := auth.ParseIdentity(checkpoint.Origin)
		if err != nil {
			return err
		}
		heads, err := fetchPublishedHeads(cmd.Context(), c, crm.NodeID(owner.Node))
		if err != nil {
			return err
		}
		path := filepath.Join(dir(), "node.crt")
		certificate, err := c.ReadFile(path)
		if err != nil {
			return cli.LocalError("co-sign audit proof", path, err)
		}
		if err := p.Cosign(verifiers, heads, self.NoteSigner(), certificate); err != nil {
			return err
		}
		_, err = c.Stdout.Write(p.Text())
		return err
	}
	return cmd
}
