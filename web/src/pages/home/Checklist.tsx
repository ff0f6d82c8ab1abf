import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Paper, Text } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useLocation, useNavigate } from "@tanstack/react-router";
import { api } from "../../api/client";
import { hasRecords } from "../../api/company";
import { currentActor } from "../../api/currentUser";
import { useRemainingSteps } from "../../shell/preferences";
import { IconTile } from "../../ui/Avatar";
import { ErrorAlert } from "../../ui/ErrorAlert";
import type { IconName } from "../../ui/Icon";
import { ButtonLink } from "../../ui/links";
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
    isDone: async () => !!(await api.get("/session")).mail,
  },
  {
    to: "/admin/users?invite=yes",
    icon: "people",
    title: i18n.t("Invite your colleagues"),
    isDone: () => hasRecords("user", "roles != null", 2), // an imported user has no role
  },
  {
    to: "/admin/pipelines",
    icon: "funnel",
    title: i18n.t("Review your sales pipeline"),
    // The cluster creates the default stages. Using them counts as well as changing them.
    isDone: async () => (await hasRecords("stage", 'updated_by != "cluster"')) || hasRecords("opportunity"),
  },
  { to: "/admin/taxes", icon: "document", title: i18n.t("Add your tax rates"), isDone: () => hasRecords("tax_rate") },
  { to: "/product/new", icon: "box", title: i18n.t("Add your products"), isDone: () => hasRecords("product") },
  {
    to: "/import",
    icon: "upload",
    title: i18n.t("Import your customers"),
    isDone: async () => (await hasRecords("account")) || hasRecords("contact"),
  },
];

// Checklist shows an admin the first steps, until they are done or the company has an invoice.
export function Checklist() {
  const [, setRemaining] = useRemainingSteps();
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
        <>
          <ButtonLink variant="default" size="xs" to="/import">
            {i18n.t("Move from another CRM")}
          </ButtonLink>
          <Button variant="default" size="xs" onClick={() => setHidden(true)}>
            {i18n.t("Hide")}
          </Button>
        </>
      }
    >
      <Rows>
        {steps().map(({ to, icon, title }, i) => (
          <Row
            key={to}
            to={to}
            onOpen={() => setRemaining(steps().flatMap((step, n) => (n > i && !done[n] ? [step.to] : [])))}
            title={title}
            start={<IconTile name={done[i] ? "check" : icon} size={28} />}
            end={done[i] && i18n.t("Done")}
          />
        ))}
      </Rows>
    </Panel>
  );
}

// NextStep leads from one step of the checklist to the next, without a return to the home page.
export function NextStep() {
  const [[next, ...later], setRemaining] = useRemainingSteps();
  const navigate = useNavigate();
  const isHome = useLocation({ select: ({ pathname }) => pathname === "/" });
  const step = steps().find(({ to }) => to === next);
  if (!step || isHome) return null;
  const open = () => {
    const [to = "", query] = step.to.split("?");
    setRemaining(later);
    navigate({ to, search: Object.fromEntries(new URLSearchParams(query)) });
  };
  return (
    <Paper withBorder p="xs" mb="sm">
      <Group gap="sm">
        <Text size="sm" fw={600}>
          {i18n.t("Get started")}
        </Text>
        <Button size="xs" variant="default" onClick={open}>
          {i18n.t("Next: {step}", { step: step.title })}
        </Button>
        <CloseButton ms="auto" aria-label={i18n.t("Hide")} onClick={() => setRemaining([])} />
      </Group>
    </Paper>
  );
}
