import { i18n } from "@lingui/core";
import { Alert, Button, Group, SegmentedControl, Skeleton } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { fetchPage } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { useItem, useStatus } from "../../api/hooks";
import type { Item } from "../../api/types";
import { type Language, languages } from "../../locales";
import { useLocalizer } from "./localizer";
import { PrintDocument } from "./PrintDocument";
import { useTaxes } from "./taxes";

interface LinkValue {
  id: string;
  title: string;
}

const linkedID = (item: Item | undefined, name: string) => (item?.[name] as LinkValue | undefined)?.id ?? "";

// PrintPage is the print view of a sales document, in the customer's language.
export function PrintPage() {
  const { entity = "", id = "" } = useParams({ strict: false });
  const item = useItem(entity, id);
  const invoice = useItem("invoice", entity === "credit_note" ? linkedID(item.data, "invoice") : "");
  const customerDocument = entity === "credit_note" ? invoice.data : item.data;
  const contact = useItem("contact", linkedID(customerDocument, "contact"));
  const order = useItem("order", entity === "invoice" ? linkedID(item.data, "order") : "");
  const user = useItem("user", useSession().data?.user?.id ?? "");
  const nodeSite = useStatus().data?.site;
  const site = user.data?.site ?? nodeSite;
  const lines = useQuery({
    queryKey: ["list", `${entity}_line`, "of", entity, id],
    queryFn: ({ signal }) =>
      fetchPage(`${entity}_line`, { filter: `${entity} == "${id}"`, limit: 1000, expand: "product" }, signal),
  });
  const letterheads = useQuery({
    queryKey: ["list", "letterhead", "all"],
    queryFn: ({ signal }) => fetchPage("letterhead", { limit: 100 }, signal),
  });
  const letterhead =
    letterheads.data?.items.find((h) => h.site === site) ?? letterheads.data?.items.find((h) => !h.site);
  const locale = String(contact.data?.locale ?? i18n.locale);
  const [selectedLanguage, setSelectedLanguage] = useState<Language>();
  const localizer = useLocalizer(selectedLanguage ?? locale);
  const items = [...(lines.data?.items ?? [])].sort(
    (a, b) => Number(a.line_number ?? 1e9) - Number(b.line_number ?? 1e9),
  );
  const taxes = useTaxes(entity, item.data, items);
  useEffect(() => {
    if (item.data?.number) document.title = String(item.data.number); // the default file name of the PDF
  }, [item.data?.number]);

  if (item.error && !item.data) return <Alert color="red">{item.error.message}</Alert>;
  const ready =
    item.data &&
    customerDocument &&
    lines.data &&
    letterheads.isFetched &&
    localizer &&
    !contact.isLoading &&
    !user.isLoading;
  return (
    <>
      <Group mb="md" justify="space-between" data-screen>
        <Group gap="sm">
          <Button onClick={() => window.print()} disabled={!ready}>
            {i18n.t("Print or save as PDF")}
          </Button>
          <Button variant="default" component={Link} to="/$entity/$id" params={{ entity, id } as never}>
            {i18n.t("Back")}
          </Button>
        </Group>
        <SegmentedControl
          size="xs"
          aria-label={i18n.t("Document language")}
          value={localizer?.language ?? "en"}
          onChange={(language) => setSelectedLanguage(language as Language)}
          data={Object.entries(languages).map(([value, label]) => ({ value, label }))}
        />
      </Group>
      {letterheads.isFetched && !letterhead && (
        <Alert color="orange" mb="md" data-screen title={i18n.t("No letterhead")}>
          {i18n.t("Your company’s name, address, and tax ID are missing.")}{" "}
          <Link to="/$entity/new" params={{ entity: "letterhead" } as never}>
            {i18n.t("Create letterhead")}
          </Link>
        </Alert>
      )}
      {ready ? (
        <PrintDocument
          entity={entity}
          item={item.data}
          customerDocument={customerDocument}
          lines={items}
          letterhead={letterhead}
          shippedDate={order.data?.shipped_date}
          taxes={taxes}
          localizer={localizer}
        />
      ) : (
        <Skeleton height={480} aria-label={i18n.t("Loading")} />
      )}
    </>
  );
}
