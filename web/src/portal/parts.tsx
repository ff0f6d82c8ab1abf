import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Stack, Table, Text, Title } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { type Item, listing, plain, useAsk } from "./ask";
import { leads } from "./place";
import { money, moneyOf, number } from "./texts";

// step is how many records a list shows more of.
const step = 30;
const most = 1000;

interface Listed {
  entity: string;
  query: Record<string, string>;
  title: string;
  none: string; // what to say where there are none
  place: string;
  row: (item: Item) => [left: ReactNode, right: ReactNode];
}

// List shows records as links to their pages.
export function List({ entity, query, title, none, place, row }: Listed) {
  const [limit, setLimit] = useState(step);
  const { data, fault } = useAsk(listing(entity, { ...query, limit }));
  return (
    <Stack gap="xs" mt="lg">
      <Title order={1} size="h2">
        {title}
      </Title>
      {fault && (
        <Alert color="red" role="alert">
          {plain(fault)}
        </Alert>
      )}
      {data?.items.length === 0 && <Text py="md">{none}</Text>}
      <div>
        {data?.items.map((item) => {
          const [left, right] = row(item);
          return (
            <a key={item.id} className="row" {...leads(`${place}/${item.id}`)}>
              <span>{left}</span>
              <Text component="span" ta="right">
                {right}
              </Text>
            </a>
          );
        })}
      </div>
      {data?.next && limit < most && (
        <Button variant="default" onClick={() => setLimit(Math.min(limit + step, most))}>
          {i18n.t("Show older ones")}
        </Button>
      )}
    </Stack>
  );
}

// One shows a record's page, or why it is not shown.
export function One({
  path,
  back,
  children,
}: {
  path: `${string}/${string}`; // entity and id
  back: [string, string];
  children: (item: Item) => ReactNode;
}) {
  const { data, fault } = useAsk(path);
  return (
    <Stack mt="lg">
      <Anchor {...leads(back[0])} underline="always" className="unprinted" w="fit-content">
        {back[1]}
      </Anchor>
      {fault && !data && (
        <Alert color="red" role="alert">
          {plain(fault)}
        </Alert>
      )}
      {data && children(data)}
    </Stack>
  );
}

// Facts are what is known of something, without what is empty.
export function Facts({ of }: { of: [label: string, value: string][] }) {
  return (
    <Table withRowBorders={false} verticalSpacing={4} layout="auto">
      <Table.Tbody>
        {of
          .filter(([, value]) => value)
          .map(([label, value]) => (
            <Table.Tr key={label}>
              <Table.Th scope="row" fw={400} w="40%">
                {label}
              </Table.Th>
              <Table.Td>{value}</Table.Td>
            </Table.Tr>
          ))}
      </Table.Tbody>
    </Table>
  );
}

// Lines are the positions of a document, and its sums.
export function Lines({ entity, document }: { entity: string; document: Item }) {
  const query = { filter: `${entity}=="${document.id}"`, sort: "line_number", limit: most, expand: "product" };
  const { data } = useAsk(listing(`${entity}_line`, query));
  if (!data) return null;
  const sums: [string, unknown][] = [
    [i18n.t("Freight"), document.freight],
    [i18n.t("Tax"), document.tax_amount],
  ];
  return (
    <Table>
      <Table.Thead>
        <Table.Tr>
          <Table.Th scope="col">{i18n.t("Article")}</Table.Th>
          <Table.Th scope="col" ta="right">
            {i18n.t("Quantity")}
          </Table.Th>
          <Table.Th scope="col" ta="right">
            {i18n.t("Amount")}
          </Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {data.items.map((line) => (
          <Table.Tr key={line.id}>
            <Table.Td>{String(line.description ?? (line.product as { title?: string })?.title ?? "")}</Table.Td>
            <Table.Td ta="right">{number(line.quantity)}</Table.Td>
            <Table.Td ta="right">{money(line.amount)}</Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
      <Table.Tfoot>
        {sums
          .filter(([, value]) => Number(moneyOf(value).amount) !== 0)
          .map(([label, value]) => (
            <Table.Tr key={label}>
              <Table.Td colSpan={2}>{label}</Table.Td>
              <Table.Td ta="right">{money(value)}</Table.Td>
            </Table.Tr>
          ))}
        <Table.Tr>
          <Table.Th scope="row" colSpan={2}>
            {i18n.t("Total")}
          </Table.Th>
          <Table.Td ta="right" fw={700}>
            {money(document.total)}
          </Table.Td>
        </Table.Tr>
      </Table.Tfoot>
    </Table>
  );
}
