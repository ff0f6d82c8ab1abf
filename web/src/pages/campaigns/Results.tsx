import { i18n } from "@lingui/core";
import { Progress, SimpleGrid, Text } from "@mantine/core";
import { Fragment } from "react";
import { useEntity } from "../../api/hooks";
import { useTotals } from "../../api/totals";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { LeftOut, Sum } from "../../ui/FieldValue";
import { Panel } from "../../ui/Panel";
import { BasisNote, coverageText } from "../../ui/report/Coverage";
import { Fact, Facts, SkipReasons, useMemberOptions } from "./Facts";
import { useResults } from "./queries";

// Results shows what became of a campaign's emails, and the business that is attributed to it.
export function Results({ campaign }: { campaign: Item }) {
  const { data, error } = useResults(campaign);
  const statuses = useMemberOptions("status");
  if (!data || data.members + data.leads + data.opportunities === 0) return <ErrorAlert error={error} />;
  const filter = `campaign == "${campaign.id}"`;
  const members = (condition: string) => ({ entity: "campaign_member", filter: `${filter} && ${condition}` });
  const { pending = 0, unknown = 0 } = data.statuses;
  return (
    <>
      <SimpleGrid cols={{ base: 1, sm: 3 }} spacing="sm">
        <Panel title={i18n.t("Emails")}>
          {pending > 0 && (
            <Progress mb="xs" aria-label={i18n.t("Emails")} value={100 * Math.max(0, 1 - pending / data.members)} />
          )}
          <Facts>
            {statuses.map(({ value, label = value }) => (
              <Fragment key={value}>
                <Fact label={label} list={members(`status == "${value}"`)}>
                  {data.statuses[value]}
                </Fact>
                {value === "skipped" && <SkipReasons counts={data.skipped} listOf={members} />}
              </Fragment>
            ))}
          </Facts>
          {unknown > 0 && (
            <Text size="xs" c="dimmed">
              {i18n.t("Emails with an unknown status may have arrived, so they are not sent again.")}
            </Text>
          )}
        </Panel>
        <Panel title={i18n.t("Responses")}>
          <Facts>
            <Fact label={i18n.t("Replies")} list={members("replied_at != null")}>
              {data.replied}
            </Fact>
            <Fact label={i18n.t("Bounces")} list={members("bounced_at != null")}>
              {data.bounced}
            </Fact>
            <Fact label={i18n.t("Unsubscribes")} list={members("unsubscribed_at != null")}>
              {data.unsubscribed}
            </Fact>
            <Fact label={i18n.t("Spam complaints")} list={members("complained_at != null")}>
              {data.complained}
            </Fact>
          </Facts>
        </Panel>
        <Panel title={i18n.t("Attribution")}>
          <Facts>
            <Fact label={i18n.t("Leads")} list={{ entity: "lead", filter }}>
              {data.leads}
            </Fact>
            <Fact label={i18n.t("Opportunities")} list={{ entity: "opportunity", filter }}>
              {data.opportunities}
            </Fact>
            <Fact label={i18n.t("Won opportunities")} list={{ entity: "opportunity", filter: data.won_filter }}>
              {data.won}
            </Fact>
            <Fact label={i18n.t("Revenue")}>
              {data.revenue?.length ? <Revenue filter={data.won_filter ?? ""} /> : 0}
            </Fact>
          </Facts>
        </Panel>
      </SimpleGrid>
      {Boolean(data.statuses.sent) && (
        <BasisNote text={i18n.t("Sent emails include those that bounced. Erased people are not counted.")} />
      )}
      <BasisNote text={coverageText(data)} />
    </>
  );
}

function Revenue({ filter }: { filter: string }) {
  const fields = useEntity("opportunity")?.fields.filter((f) => f.name === "amount") ?? [];
  const { totals, error } = useTotals({ entity: "opportunity", filter, fields });
  return (
    <>
      {error?.message}
      <Sum amounts={totals?.grandTotal.sums[0]} totals={totals} exact />
      <LeftOut {...totals?.grandTotal.leftOut} />
    </>
  );
}
