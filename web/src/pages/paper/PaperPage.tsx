import { i18n } from "@lingui/core";
import { Alert, Button, Group, SegmentedControl, Skeleton } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { page } from "../../api/client";
import { useItem, useStatus } from "../../api/hooks";
import type { Item } from "../../api/types";
import { type Language, languages } from "../../locales";
import { Paper } from "./Paper";
import { useTaxes } from "./taxes";
import { useVoice } from "./voice";

interface Linked {
  id: string;
  title: string;
}

const linked = (item: Item | undefined, name: string) => (item?.[name] as Linked | undefined)?.id ?? "";

// PaperPage is a document as the customer gets it, in his language: print it, or keep it as PDF.
export function PaperPage() {
  const { entity = "", id = "" } = useParams({ strict: false });
  const item = useItem(entity, id);
  const invoice = useItem("invoice", entity === "credit_note" ? linked(item.data, "invoice") : "");
  const whose = entity === "credit_note" ? invoice.data : item.data;
  const contact = useItem("contact", linked(whose, "contact"));
  const order = useItem("order", entity === "invoice" ? linked(item.data, "order") : "");
  const site = useStatus().data?.site;
  const lines = useQuery({
    queryKey: ["list", `${entity}_line`, "of", entity, id],
    queryFn: ({ signal }) =>
      page(`${entity}_line`, { filter: `${entity} == "${id}"`, limit: 1000, expand: "product" }, signal),
  });
  const heads = useQuery({
    queryKey: ["list", "letterhead", "all"],
    queryFn: ({ signal }) => page("letterhead", { limit: 100 }, signal),
  });
  const head = heads.data?.items.find((h) => h.site === site) ?? heads.data?.items.find((h) => !h.site);
  const locale = String(contact.data?.locale ?? i18n.locale);
  const [chosen, setChosen] = useState<Language>();
  const voice = useVoice(chosen ?? locale);
  const items = [...(lines.data?.items ?? [])].sort(
    (a, b) => Number(a.line_number ?? 1e9) - Number(b.line_number ?? 1e9),
  );
  const taxes = useTaxes(entity, item.data, items);
  useEffect(() => {
    if (item.data?.number) document.title = String(item.data.number); // the name that a PDF gets
  }, [item.data?.number]);

  if (item.error && !item.data) return <Alert color="red">{item.error.message}</Alert>;
  const ready = item.data && whose && lines.data && heads.isFetched && voice && !contact.isLoading;
  return (
    <>
      <Group mb="md" justify="space-between" data-screen>
        <Group gap="sm">
          <Button onClick={() => window.print()} disabled={!ready}>
            {i18n.t("Print, or keep as PDF")}
          </Button>
          <Button variant="default" component={Link} to="/$entity/$id" params={{ entity, id } as never}>
            {i18n.t("Back")}
          </Button>
        </Group>
        <SegmentedControl
          size="xs"
          aria-label={i18n.t("Language of the paper")}
          value={voice?.language ?? "en"}
          onChange={(language) => setChosen(language as Language)}
          data={Object.entries(languages).map(([value, label]) => ({ value, label }))}
        />
      </Group>
      {heads.isFetched && !head && (
        <Alert color="orange" mb="md" data-screen title={i18n.t("Who sends this?")}>
          {i18n.t("Your company’s name, address and tax number are missing.")}{" "}
          <Link to="/$entity/new" params={{ entity: "letterhead" } as never}>
            {i18n.t("Write the letterhead")}
          </Link>
        </Alert>
      )}
      {ready ? (
        <Paper
          entity={entity}
          item={item.data}
          whose={whose}
          lines={items}
          head={head}
          shipped={order.data?.shipped_date}
          taxes={taxes}
          voice={voice}
        />
      ) : (
        <Skeleton height={480} aria-label={i18n.t("Loading")} />
      )}
    </>
  );
}
