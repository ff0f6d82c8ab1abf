import { i18n } from "@lingui/core";
import { Alert, Button, Card, Fieldset, Group, Select, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { api, fetchPage } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { queryClient, useCompanyCurrency, useEntity } from "../../api/hooks";
import { createRecord, etagOf, updateRecord } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { isoDate } from "../../ui/dates";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Input } from "../../ui/Input";
import { parseNumber } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";
import { AnchorLink } from "../../ui/links";
import { PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";
import { formatDecimal, textOf } from "../../ui/Value";
import { currencyOptions } from "./options";

// RatesPage lists the latest exchange rates and the invoices with an outdated one. Admins can also enter rates.
export function RatesPage() {
  const entity = useEntity("exchange_rate");
  const base = useCompanyCurrency();
  const isAdmin = useHasPrivilege("administer");
  const { data, error } = useQuery({
    queryKey: ["list", "exchange_rate", "latest"],
    queryFn: ({ signal }) => fetchPage("exchange_rate", { sort: "-valid_from,currency" }, signal),
  });
  const [dateField, rateField] = entity ? fieldsNamed(entity, ["valid_from", "rate"]) : [];
  if (error && !entity) return <Alert color="blue" title={i18n.t("You do not have access to this page")} />;
  if (!dateField || !rateField) return error ? <ErrorAlert error={error} /> : <RowsSkeleton />;
  return (
    <Stack maw={720} gap="sm">
      <PageHeader title={i18n.t("Exchange rates")} />
      <Text size="sm">
        {i18n.t("A rate applies from its date until the next rate.")}{" "}
        {i18n.t("Prices and totals use the rate of the record’s date. Filters, sorting, and rules use today’s rate.")}
      </Text>
      <HeadOfficeNotice reason="" />
      {base && (isAdmin ? <RateForm base={base} dateField={dateField} /> : <KeptRates base={base} />)}
      {!base && isAdmin && <Alert>{i18n.t("First choose your currency under Settings > Company.")}</Alert>}
      <ErrorAlert error={error} />
      {data && data.items.length > 0 && (
        <Panel
          title={i18n.t("Latest rates")}
          actions={
            <AnchorLink to="/$entity" params={{ entity: "exchange_rate" }} size="sm" lh="1.5rem">
              {i18n.t("View all")}
            </AnchorLink>
          }
        >
          <Rows>
            {data.items.map((r) => (
              <Row
                key={r.id}
                to={`/exchange_rate/${r.id}`}
                title={`1 ${r.base} = ${textOf(rateField, r.rate)} ${r.currency}`}
                end={textOf(dateField, r.valid_from)}
              />
            ))}
          </Rows>
        </Panel>
      )}
    </Stack>
  );
}

// rateOn returns the stored rate of a currency pair that applies on a day.
async function rateOn(base: string, currency: string, day: string): Promise<Item | undefined> {
  if (!day) return undefined;
  const filter = `base == "${base}" && currency == "${currency}" && valid_from <= date("${day}")`;
  return (await fetchPage("exchange_rate", { filter, sort: "-valid_from", limit: 1 })).items[0];
}

const maxUsualChange = 1.2; // a rate that differs from the previous one by a larger factor may be mistyped

const differsALot = (a: number, b: number) => a > 0 && b > 0 && Math.max(a / b, b / a) > maxUsualChange;

// saveRate creates the rate of a currency pair and day, or corrects it. previous is the result of rateOn.
async function saveRate(base: string, currency: string, day: string, rate: string, previous?: Item) {
  if (previous?.valid_from === day) await updateRecord("exchange_rate", previous.id, etagOf(previous), { rate });
  else await createRecord("exchange_rate", { base, currency, valid_from: day || null, rate });
  await queryClient.invalidateQueries({ queryKey: ["list"] }); // any list or total may depend on the rate
}

const recentDays = 92; // a branch that was offline can deliver an invoice long after its rate was replaced

const maxListed = 50;

// KeptRates lists the invoices that keep an outdated rate: the recent ones, and those since the day of a saved rate.
function KeptRates({ base, day }: { base: string; day?: string }) {
  const recent = isoDate(new Date(), -recentDays);
  const since = day && day < recent ? day : recent;
  const { data, error } = useQuery({
    queryKey: ["list", "invoice", "kept rates", base, since],
    queryFn: async ({ signal }) => (await api.get("/analytics/outdated-rates", { query: { since }, signal })).items,
    enabled: useEntity("invoice") !== undefined,
  });
  if (!data?.length) return <ErrorAlert error={error} />;
  return (
    <Alert color="orange" title={i18n.t("These invoices keep the rate that they were issued with")}>
      {i18n.t("To correct one, void or credit it, and issue it again.")}
      <Rows>
        {data.slice(0, maxListed).map(({ invoice, issued_rate }) => (
          <Row key={invoice.id} to={`/invoice/${invoice.id}`} title={invoice.title ?? ""} end={issued_rate} />
        ))}
      </Rows>
      {data.length > maxListed && "…"}
    </Alert>
  );
}

function RateForm({ base, dateField }: { base: string; dateField: Field }) {
  const isMaster = useIsMaster();
  const currencies = useMemo(() => currencyOptions().filter((o) => o.value !== base), [base]);
  const [currency, setCurrency] = useState<string | null>(null);
  const [rate, setRate] = useState("");
  const [day, setDay] = useState(() => isoDate(new Date()));
  const [isSwapped, setIsSwapped] = useState(false); // the rate is the price of the foreign currency
  const from = isSwapped ? (currency ?? "") : base;
  const to = isSwapped ? base : (currency ?? "");
  const entered = { day, rate: parseNumber(rate) ?? rate };
  const [unusual, setUnusual] = useState<Item>(); // the previous rate, while the user confirms a large change
  const [saved, setSaved] = useState<typeof entered>();
  const store = async (previous?: Item) => {
    await saveRate(from, to, day, entered.rate, previous);
    setSaved(entered);
    setRate("");
  };
  const save = useMutation({
    mutationFn: async () => {
      setSaved(undefined);
      const [previous, opposite] = await Promise.all([rateOn(from, to, day), rateOn(to, from, day)]);
      // Of two rates for one day, each would apply in only one direction.
      if (opposite?.valid_from === day && previous?.valid_from !== day)
        throw new Error(i18n.t("This date has a rate in the other direction. Swap the currencies to correct it."));
      if (differsALot(Number(previous?.rate), Number(entered.rate))) setUnusual(previous);
      else await store(previous);
    },
  });
  return (
    <>
      <Card
        withBorder
        component="form"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Fieldset variant="unstyled" disabled={!isMaster}>
          <Stack>
            <SimpleGrid cols={{ base: 1, sm: 3 }}>
              <Select
                required
                searchable
                allowDeselect={false}
                label={i18n.t("Currency")}
                data={currencies}
                value={currency}
                onChange={setCurrency}
              />
              <TextInput
                required
                inputMode="decimal"
                autoComplete="off"
                label={i18n.t("Rate")}
                description={`1 ${from || "…"} = ${rate || "…"} ${to}`}
                inputWrapperOrder={["label", "input", "description"]}
                value={rate}
                onChange={(e) => setRate(e.currentTarget.value)}
              />
              <Input field={dateField} value={day} onChange={(value) => setDay(String(value ?? ""))} />
            </SimpleGrid>
            <ErrorAlert error={save.error} />
            <Group>
              <Button type="submit" loading={save.isPending}>
                {i18n.t("Save rate")}
              </Button>
              <Button variant="default" onClick={() => setIsSwapped(!isSwapped)}>
                {i18n.t("Swap currencies")}
              </Button>
              <Text role="status" size="sm">
                {saved && !rate && i18n.t("Saved")}
              </Text>
            </Group>
          </Stack>
        </Fieldset>
      </Card>
      <KeptRates base={base} day={saved?.day} />
      {unusual && (
        <ActionDialog
          title={i18n.t("Check the rate")}
          label={i18n.t("Save rate")}
          action={() => store(unusual)}
          onClose={() => setUnusual(undefined)}
        >
          <Text size="sm">
            {i18n.t("The new rate, {rate}, is very different from the previous one, {previous}.", {
              rate: formatDecimal(entered.rate),
              previous: formatDecimal(String(unusual.rate)),
            })}
          </Text>
        </ActionDialog>
      )}
    </>
  );
}
