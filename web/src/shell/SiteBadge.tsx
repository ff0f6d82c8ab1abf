import { i18n } from "@lingui/core";
import { Box, Group, Popover, Stack, Table, Text, UnstyledButton, VisuallyHidden } from "@mantine/core";
import { useStatus } from "../api/hooks";
import type { Status } from "../api/types";
import { ago } from "../ui/ago";
import classes from "./shell.module.css";
import { standing } from "./standing";

// SiteBadge says always how this node stands to head office, and when it is opened, what that means.
export function SiteBadge() {
  const { data: s, isError: away } = useStatus();
  if (!s) return null;
  const { together, waiting, line, sentences } = standing(s, away);
  const behind = !together || (s.lag_seconds ?? 0) >= 60;
  const ages = [
    behind && s.as_of && i18n.t("data: {when}", { when: ago(s.as_of) }),
    behind && s.outbox?.oldest && i18n.t("oldest edit: {when}", { when: ago(s.outbox.oldest) }),
  ].filter(Boolean);
  const edits = i18n.t("{waiting, plural, one {# edit waits} other {# edits wait}}", { waiting });
  return (
    <Popover width={340} position="bottom-end" withArrow trapFocus shadow="md">
      <Popover.Target>
        <UnstyledButton className={classes.badge} data-cut={!together || undefined}>
          <VisuallyHidden>
            {[placeOf(s), line, waiting > 0 ? edits : "", ...ages].filter(Boolean).join(", ")}
          </VisuallyHidden>
          <span className={classes.dot} data-cut={!together || undefined} />
          <Text span size="sm" fw={500} visibleFrom="xs" aria-hidden="true">
            {placeOf(s)}
          </Text>
          {!together && (
            <Text span size="sm" visibleFrom="sm" aria-hidden="true">
              {line}
            </Text>
          )}
          {waiting > 0 && (
            <Text span size="sm" className={classes.waiting} aria-hidden="true">
              <span className={classes.wide}>{edits}</span>
              <span className={classes.narrow}>{waiting}</span>
            </Text>
          )}
          {ages.length > 0 && (
            <Text span size="xs" lh={1.2} visibleFrom="md" style={{ whiteSpace: "pre" }} aria-hidden="true">
              {ages.join("\n")}
            </Text>
          )}
        </UnstyledButton>
      </Popover.Target>
      <Popover.Dropdown>
        <Stack gap="sm">
          <Group gap="xs">
            <span className={classes.dot} data-cut={!together || undefined} />
            <Text fw={600}>
              {placeOf(s)}, {line}
            </Text>
          </Group>
          {sentences.map((text) => (
            <Text key={text} size="sm">
              {text}
            </Text>
          ))}
          <Facts status={s} />
        </Stack>
      </Popover.Dropdown>
    </Popover>
  );
}

function Facts({ status: s }: { status: Status }) {
  const facts: [string, string | undefined][] = [
    [i18n.t("Edits not sent yet"), (s.outbox?.entries ?? 0).toLocaleString(i18n.locale)],
    [i18n.t("The oldest of them"), s.outbox?.oldest && ago(s.outbox.oldest)],
    [i18n.t("Data of head office from"), s.as_of && ago(s.as_of)],
    [i18n.t("Way to head office and back"), s.connected && s.rtt_ms ? `${Math.round(s.rtt_ms)} ms` : undefined],
    [i18n.t("Node"), `${s.node} · ${s.version}`],
  ];
  return (
    <Box className={classes.facts}>
      <Table fz="xs" withRowBorders={false} verticalSpacing={2} horizontalSpacing={0}>
        <Table.Tbody>
          {facts
            .filter(([, value]) => value)
            .map(([name, value]) => (
              <Table.Tr key={name}>
                <Table.Th fw={400}>{name}</Table.Th>
                <Table.Td ta="right">{value}</Table.Td>
              </Table.Tr>
            ))}
        </Table.Tbody>
      </Table>
    </Box>
  );
}

const placeOf = (s: Status): string => s.city ?? s.site;
