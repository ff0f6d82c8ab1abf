import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Card, Code, Group, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { FleetNode } from "../../api/fleet";
import { queryClient } from "../../api/hooks";
import type { Api } from "../../api/types";
import { progressRows } from "../../shell/syncProgress";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { Secret } from "../../ui/Secret";
import { type Step, StepBar } from "../../ui/StepBar";
import type { NewBranch } from "./progress";

interface Props extends NewBranch {
  issued?: Api["JoinToken"]; // known only until the page is reloaded
  add: (node: Api["NewNode"]) => Promise<void>;
}

const statusTexts = () => ({
  expired: i18n.t("The command has expired."),
  waiting: i18n.t("Waiting for the command to be run on the branch’s server."),
  joined: i18n.t("The server has joined, but is not available yet. If its command failed, run it again."),
  downloading: i18n.t("The server is downloading its data."),
  blocked: i18n.t("This node needs attention"),
  ready: i18n.t("The branch is ready."),
});

function steps(stage: NewBranch["stage"]): Step[] {
  const labels = {
    waiting: i18n.t("Waiting"),
    joined: i18n.t("Joined"),
    downloading: i18n.t("Downloading"),
    ready: i18n.t("Ready"),
  };
  const current = Object.keys(labels).indexOf(stage);
  return Object.values(labels).map((label, i) => ({
    label,
    state: i < current || stage === "ready" ? "done" : "open",
    current: i === current,
  }));
}

// BranchProgress shows how far a new branch is, and what to do next.
export function BranchProgress(props: Props) {
  const { token, node, stage } = props;
  const step = stage === "blocked" ? "joined" : stage;
  return (
    <Card withBorder component="section" aria-label={token.site}>
      <Stack gap="sm">
        <Title order={2} size="h4">
          {token.site}
        </Title>
        <StepBar label={i18n.t("Progress")} steps={steps(step)} />
        <Text role="status">{statusTexts()[stage]}</Text>
        {(stage === "waiting" || stage === "expired") && <JoinCommand {...props} />}
        {step === "joined" && <AnchorLink to="/fleet">{i18n.t("Sync status")}</AnchorLink>}
        {progressRows(node?.sync).map(([label, value]) => (
          <Text key={label} size="sm">
            {label}: {value}
          </Text>
        ))}
        {stage === "ready" && node && <NextSteps node={node} />}
      </Stack>
    </Card>
  );
}

function JoinCommand({ token: { id, site, role, url, expires_at }, stage, issued, add }: Props) {
  const renew = useMutation({ mutationFn: () => add({ site, role, url }) });
  const cancel = useMutation({
    mutationFn: () => api.delete("/tokens/{id}", { path: { id } }),
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["fleet"] }),
  });
  return (
    <>
      {stage === "waiting" && issued && (
        <>
          <Secret
            label={i18n.t("Install Tradepost on that server, then run")}
            value={issued.command}
            hint={i18n.t("Keep the command secret. It works once, until {time}.", { time: formatDateTime(expires_at) })}
          />
          <Text size="sm">
            {i18n.t("If the branch uses a proxy, begin the command with:")}{" "}
            <Code>sudo HTTPS_PROXY=http://proxy:3128 tradepost</Code>
          </Text>
        </>
      )}
      {stage === "waiting" && !issued && (
        <Text size="sm">{i18n.t("The command is shown only once. A new command replaces it.")}</Text>
      )}
      {issued?.local_only && (
        <Alert color="yellow">
          {i18n.t("Other machines cannot reach head office. Set the url of its server, then get a new command.")}
        </Alert>
      )}
      <ErrorAlert error={renew.error ?? cancel.error} />
      <Group>
        <Button variant="default" loading={renew.isPending} onClick={() => renew.mutate()}>
          {i18n.t("New command")}
        </Button>
        <Button variant="subtle" loading={cancel.isPending} onClick={() => cancel.mutate()}>
          {i18n.t("Cancel")}
        </Button>
      </Group>
    </>
  );
}

const NextSteps = ({ node: { url } }: { node: FleetNode }) => (
  <Group>
    {url && <Anchor href={url}>{url}</Anchor>}
    {url?.startsWith("https:") && <Anchor href="/web-ca">{i18n.t("If browsers warn about its certificate")}</Anchor>}
    <AnchorLink to="/admin/users">{i18n.t("Invite its users")}</AnchorLink>
    <Text size="sm">{i18n.t("Make one of them a manager, who can unlock the server after an offline restart.")}</Text>
  </Group>
);
