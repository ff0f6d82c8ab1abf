import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { Suspense, useState } from "react";
import { lazy } from "../../ui/lazy";

const StatementDialog = lazy(() => import("../letters/StatementDialog"));

// StatementButton offers the statement of an account for a period that ends on lastDay.
export function StatementButton(props: { id: string; title: string; lastDay?: string }) {
  const [open, setOpen] = useState(false);
  const label = `PDF: ${i18n.t("Statement of account")} · ${props.title}`;
  return (
    <>
      <Button variant="subtle" size="compact-sm" aria-label={label} onClick={() => setOpen(true)}>
        PDF
      </Button>
      <Suspense>{open && <StatementDialog {...props} onClose={() => setOpen(false)} />}</Suspense>
    </>
  );
}
