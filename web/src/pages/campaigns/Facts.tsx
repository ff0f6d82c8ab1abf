import type { ReactNode } from "react";
import { useEntity } from "../../api/hooks";
import { numberFormat } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import css from "./campaign.module.css";

// A Drilldown is the list of the records behind a count.
interface Drilldown {
  entity: string;
  filter?: string;
}

export const Facts = ({ children }: { children: ReactNode }) => <dl className={css.facts}>{children}</dl>;

// Fact is a labeled value. The label links to the list, unless the value is 0.
export function Fact(props: { label: string; list?: Drilldown; indent?: boolean; children: ReactNode }) {
  const { label, list, indent, children } = props;
  return (
    <div className={css.fact} data-indent={indent}>
      <dt>
        {list && children !== 0 ? (
          <AnchorLink inherit to="/$entity" params={{ entity: list.entity }} search={{ filter: list.filter }}>
            {label}
          </AnchorLink>
        ) : (
          label
        )}
      </dt>
      <dd>{typeof children === "number" ? numberFormat().format(children) : children}</dd>
    </div>
  );
}

// useMemberOptions returns the options of a field of campaign members, or none if the user cannot see them.
export const useMemberOptions = (field: string) =>
  useEntity("campaign_member")?.fields.find((f) => f.name === field)?.options ?? [];

export function SkipReasons(props: { counts: Record<string, number>; listOf?: (condition: string) => Drilldown }) {
  return useMemberOptions("skip_reason")
    .filter(({ value }) => props.counts[value])
    .map(({ value, label = value }) => (
      <Fact key={value} label={label} list={props.listOf?.(`skip_reason == "${value}"`)} indent>
        {props.counts[value]}
      </Fact>
    ));
}
