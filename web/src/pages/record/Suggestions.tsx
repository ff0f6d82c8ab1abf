import { i18n } from "@lingui/core";
import { Button, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { api } from "../../api/client";
import type { Api } from "../../api/types";
import { Panel } from "../../ui/Panel";
import css from "../../ui/parts.module.css";
import { Rows } from "../../ui/Rows";
import type { Product } from "./ProductCell";

type Suggestion = Api["Suggestion"];

// useSuggestions returns nothing after an error, because the page works without suggestions.
function useSuggestions(target: { account?: string; products?: string }, limit: number) {
  const { data } = useQuery({
    queryKey: ["purchases", target.account, "suggestions", target.products, limit], // see useOverview
    queryFn: ({ signal }) => api.get("/analytics/suggestions", { query: { ...target, limit }, signal }),
    enabled: Boolean(target.account || target.products),
    placeholderData: (previous) => (target.products ? previous : undefined), // keeps the Save button in place
    refetchInterval: 60_000, // for changes that the overview does not show
    meta: { dependsOn: ["product"] },
    staleTime: 0, // the model may have been refitted
  });
  return data?.items.map((s) => ({ ...s, reason: reasonOf(s, data.source) })) ?? [];
}

const reasonOf = ({ kind, count, of, because }: Suggestion, source?: string) =>
  kind === "up_sell"
    ? i18n.t("Up-sell: {count} of {of} customers switched from {product}", { count, of, product: because.title })
    : source === "invoices"
      ? i18n.t("In {count} of {of} invoices with {product}", { count, of, product: because.title })
      : i18n.t("In {count} of {of} orders with {product}", { count, of, product: because.title });

// AccountSuggestions lists products that go with the account's recent orders.
export function AccountSuggestions({ account }: { account: string }) {
  const items = useSuggestions({ account }, 5);
  if (items.length === 0) return null;
  return (
    <Panel title={i18n.t("Suggested products")}>
      <Rows>
        {items.map((s) => (
          <li key={s.product.id} className={css.row}>
            <div className={css.rowMain}>
              <Link to={`/product/${s.product.id}` as string} className={css.rowTitle}>
                {s.product.title}
              </Link>
              <span className={css.muted}>{s.reason}</span>
            </div>
          </li>
        ))}
      </Rows>
    </Panel>
  );
}

// LineSuggestions offers products that go with those of a document, or with the account's while it has none.
export function LineSuggestions(props: { account?: string; products: string[]; onAdd: (product: Product) => void }) {
  const products = [...new Set(props.products)].slice(-200).join(",");
  const items = useSuggestions(products ? { products } : { account: props.account }, 3);
  if (items.length === 0) return null;
  return (
    <section aria-label={i18n.t("Suggested products")}>
      <Text size="sm" fw={600} mt="sm">
        {i18n.t("Suggested products")}
      </Text>
      <Rows>
        {items.map((s) => (
          <li key={s.product.id} className={css.row}>
            <Button
              size="compact-sm"
              variant="default"
              aria-label={i18n.t("Add {product}", { product: s.product.title })}
              disabled={props.products.includes(s.product.id)}
              onClick={() => props.onAdd(s.product)}
            >
              {i18n.t("Add")}
            </Button>
            <div className={css.rowMain}>
              <span>{s.product.title}</span>
              <span className={css.muted}>{s.reason}</span>
            </div>
          </li>
        ))}
      </Rows>
    </section>
  );
}
