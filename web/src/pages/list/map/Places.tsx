import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, Select, Skeleton, Text, Title, UnstyledButton } from "@mantine/core";
import { Suspense, useState } from "react";
import { useRecords } from "../../../api/lists";
import type { Entity, Field } from "../../../api/types";
import { all, quoted } from "../../../ui/filter/text";
import { lazy } from "../../../ui/lazy";
import { textOf } from "../../../ui/Value";
import { TitleLink } from "../Cell";
import classes from "./map.module.css";
import { type Place, usePlaces } from "./places";

const Globe = lazy(() => import("./Globe").then((m) => ({ default: m.Globe })));

interface Props {
  entity: Entity;
  field: Field; // an address
  filter: string;
}

const listed = 200; // places beside the map

// Places shows where the records of a list are, on a map and in a list.
export default function Places({ entity, field, filter }: Props) {
  const [by, setBy] = useState("");
  const [name, setName] = useState<string>();
  const numbers = entity.fields.filter((f) => !f.retired && (f.kind === "decimal" || f.kind === "integer"));
  const measured = numbers.find((f) => f.name === by);
  const { places, error } = usePlaces(entity.name, field, filter, measured);
  if (error) return <Alert color="red">{error.message}</Alert>;
  if (!places) return <Skeleton flex={1} />;
  const nameOf = (p: Place) => `${p.city}\n${p.country}`;
  const chosen = places.find((p) => nameOf(p) === name);
  const known = places.filter((p) => p.at);
  const lost = places.filter((p) => !p.at && p.city);
  const nowhere = places.filter((p) => !p.city).reduce((sum, p) => sum + p.count, 0);
  const astray = lost.reduce((sum, p) => sum + p.count, 0);
  return (
    <>
      <Group gap="xs">
        <Select
          size="xs"
          w={220}
          aria-label={i18n.t("How large the points are")}
          data={[
            { value: "", label: i18n.t("By number of records") },
            ...numbers.map((f) => ({ value: f.name, label: i18n.t("By {field}", { field: f.label }) })),
          ]}
          value={by}
          allowDeselect={false}
          onChange={(to) => setBy(to ?? "")}
        />
        {(nowhere > 0 || astray > 0) && (
          <Text size="sm" title={lost.map((p) => p.city).join(", ")}>
            {i18n.t("Not on the map: {nowhere} without a city, {astray} in places that are not known here.", {
              nowhere: nowhere.toLocaleString(i18n.locale),
              astray: astray.toLocaleString(i18n.locale),
            })}
          </Text>
        )}
      </Group>
      <div className={classes.split}>
        <Suspense fallback={<Skeleton flex={1} />}>
          <Globe places={known} chosen={chosen} onChoose={(p) => setName(nameOf(p))} />
        </Suspense>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by keyboard */}
        <section className={classes.side} aria-label={i18n.t("Places")} tabIndex={0}>
          {chosen ? (
            <Here {...{ entity, field, filter, measured }} place={chosen} onBack={() => setName(undefined)} />
          ) : (
            <ul className={classes.rows}>
              {places
                .filter((p) => p.city)
                .slice(0, listed)
                .map((p) => (
                  <li key={nameOf(p)}>
                    <UnstyledButton className={classes.place} onClick={() => setName(nameOf(p))}>
                      <span>
                        {p.city}
                        {p.country && `, ${p.country}`}
                      </span>
                      <span>{measured ? sumOf(measured, p) : p.count.toLocaleString(i18n.locale)}</span>
                    </UnstyledButton>
                  </li>
                ))}
            </ul>
          )}
          <Text size="xs" mt="xs">
            {i18n.t("Cities:")}{" "}
            <Anchor
              inherit
              underline="always"
              href="https://www.geonames.org/"
              target="_blank"
              rel="noopener noreferrer"
            >
              GeoNames
            </Anchor>
            , CC BY 4.0
          </Text>
        </section>
      </div>
    </>
  );
}

const sumOf = (field: Field, place: Place) => place.sums.map((sum) => textOf(field, sum)).join(" · ");

interface HereProps extends Props {
  measured?: Field;
  place: Place;
  onBack: () => void;
}

// Here lists the records of one place.
function Here({ entity, field, filter, measured, place, onBack }: HereProps) {
  const part = (name: string, value: string) =>
    value ? `${field.name}.${name} == ${quoted(value)}` : `${field.name}.${name} == null`;
  const records = useRecords({
    entity: entity.name,
    filter: all(filter, part("city", place.city), part("country", place.country)),
    sort: entity.title[0] ?? "",
    fields: entity.title.join(","),
  });
  return (
    <>
      <Button size="compact-sm" variant="subtle" onClick={onBack}>
        {i18n.t("All places")}
      </Button>
      <Title order={2} size="md">
        {place.city}
      </Title>
      <Text size="sm">
        {i18n.t("{count, plural, one {# record} other {# records}}", { count: place.count })}
        {measured && ` · ${measured.label}: ${sumOf(measured, place)}`}
      </Text>
      {records.error && <Alert color="red">{records.error.message}</Alert>}
      <ul className={classes.rows}>
        {records.data?.pages
          .flatMap((p) => p.items)
          .map((item) => (
            <li key={item.id} className={classes.place}>
              <TitleLink entity={entity} item={item} />
            </li>
          ))}
      </ul>
      {records.hasNextPage && (
        <Button size="xs" variant="default" loading={records.isFetching} onClick={() => records.fetchNextPage()}>
          {i18n.t("Show more")}
        </Button>
      )}
    </>
  );
}
