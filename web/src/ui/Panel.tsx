import { i18n } from "@lingui/core";
import { Skeleton, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { IconTile } from "./Avatar";
import { numberLocale } from "./format";
import type { IconName } from "./Icon";
import css from "./parts.module.css";

interface HeadingProps {
  title: string;
  note?: ReactNode; // follows the title, such as a count
  actions?: ReactNode; // the main action goes last
}

// PageHeader starts a page.
export const PageHeader = ({ title, note, actions }: HeadingProps) => (
  <div className={css.pageHead}>
    <Title order={1}>{title}</Title>
    <span className={css.muted} role="status">
      {note}
    </span>
    <div className={css.actions}>{actions}</div>
  </div>
);

// Panel is a titled section of a page.
export const Panel = ({ title, note, actions, children }: HeadingProps & { children?: ReactNode }) => (
  <section className={css.panel} aria-label={title}>
    <div className={css.panelHead}>
      <h2>{title}</h2>
      {note !== undefined && <span className={css.muted}>{note}</span>}
      {actions && <div className={css.actions}>{actions}</div>}
    </div>
    {children}
  </section>
);

// EmptyState takes the place of missing content. hint says what to do next, and children are the buttons for it.
export const EmptyState = (props: { icon: IconName; title: string; hint: string; children?: ReactNode }) => (
  <div className={css.empty}>
    <IconTile name={props.icon} size={36} />
    <b>{props.title}</b>
    <p>{props.hint}</p>
    {props.children && <div className={css.actions}>{props.children}</div>}
  </div>
);

// RowsSkeleton takes the place of rows that are loading.
export const RowsSkeleton = ({ rows = 3 }: { rows?: number }) => (
  <div role="status" aria-label={i18n.t("Loading")}>
    {Array.from({ length: rows }, (_, i) => i).map((i) => (
      <div key={i} className={css.row}>
        <Skeleton role="none" height={20} width={20} my={6} />
        <Skeleton role="none" height={10} width={`${70 - ((i * 17) % 35)}%`} />
      </div>
    ))}
  </div>
);

// TabBar switches between views of the same content. It scrolls if the tabs do not fit.
export const TabBar = ({ label, children }: { label: string; children: ReactNode }) => (
  <nav className={css.tabs} aria-label={label}>
    {children}
  </nav>
);

export function Tab(props: { active: boolean; onClick: () => void; count?: number; children: ReactNode }) {
  return (
    <button
      ref={props.active ? scrollToTab : undefined}
      type="button"
      className={css.tab}
      aria-current={props.active || undefined}
      onClick={props.onClick}
    >
      {props.children}
      {props.count !== undefined && <span className={css.muted}> {props.count.toLocaleString(numberLocale())}</span>}
    </button>
  );
}

// scrollToTab waits for the next frame, because measuring during the render would force an extra layout.
function scrollToTab(tab: HTMLButtonElement | null) {
  if (tab?.previousSibling)
    requestAnimationFrame(() =>
      tab.parentElement?.scrollTo(tab.offsetLeft - (tab.parentElement.clientWidth - tab.offsetWidth) / 2, 0),
    );
}
