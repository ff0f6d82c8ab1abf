import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { get } from "../../api/client";
import { hasRecords } from "../../api/company";
import { currentActor } from "../../api/currentUser";
import { IconTile } from "../../ui/Avatar";
import { ErrorAlert } from "../../ui/ErrorAlert";
import type { IconName } from "../../ui/Icon";
import { Panel } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";

interface Step {
  to: string;
  icon: IconName;
  title: string;
  isDone: () => Promise<boolean>;
}

const steps = (): Step[] => [
  // First, so that invitations go by email.
  {
    to: "/admin/email",
    icon: "mail",
    title: i18n.t("Set up email"),
    isDone: async () => !!(await get("session")).mail,
  },
  {
    to: "/admin/users",
    icon: "people",
    title: i18n.t("Invite your colleagues"),
    isDone: () => hasRecords("user", "", 2),
  },
  {
    to: "/admin/pipelines",
    icon: "funnel",
    title: i18n.t("Review your sales pipeline"),
    // The cluster creates the default stages. Using them counts as well as changing them.
    isDone: async () => (await hasRecords("stage", 'updated_by != "cluster"')) || hasRecords("opportunity"),
  },
  { to: "/admin/taxes", icon: "document", title: i18n.t("Add your tax rates"), isDone: () => hasRecords("tax_rate") },
  { to: "/product", icon: "box", title: i18n.t("Add your products"), isDone: () => hasRecords("product") },
  {
    to: "/import",
    icon: "upload",
    title: i18n.t("Import your customers"),
    isDone: async () => (await hasRecords("account")) || hasRecords("contact"),
  },
];

// Checklist shows an admin the first steps, until they are done or the company has an invoice.
export function Checklist() {
  const [hidden, setHidden] = useLocalStorage({
    key: `tradepost.checklistHidden.${currentActor()}`,
    defaultValue: false,
    getInitialValueInEffect: false,
  });
  const { data: done = [], error } = useQuery({
    queryKey: ["checklist"],
    queryFn: async () => ((await hasRecords("invoice")) ? [] : Promise.all(steps().map((step) => step.isDone()))),
    enabled: !hidden,
    staleTime: 0,
  });
  if (hidden || done.every(Boolean)) return <ErrorAlert error={error} />;
  return (
    <Panel
      title={i18n.t("Get started")}
      note={i18n.t("{done} of {total} done", { done: done.filter(Boolean).length, total: done.length })}
      actions={
        <Button variant="default" size="xs" onClick={() => setHidden(true)}>
          {i18n.t("Hide")}
        </Button>
      }
    >
      <Rows>
        {steps().map(({ to, icon, title }, i) => (
          <Row
            key={to}
            to={to}
            title={title}
            start={<IconTile name={done[i] ? "check" : icon} size={28} />}
            end={done[i] && i18n.t("Done")}
          />
        ))}
      </Rows>
    </Panel>
  );
}
