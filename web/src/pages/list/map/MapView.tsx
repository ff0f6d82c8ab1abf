import { i18n } from "@lingui/core";
import { Anchor, Button, Group, Select, Skeleton, Text, Title, UnstyledButton } from "@mantine/core";
import { Suspense, useState } from "react";
import { useRecords } from "../../../api/lists";
import type { Entity, Field } from "../../../api/types";
import { ErrorAlert } from "../../../ui/ErrorAlert";
import { LeftOut } from "../../../ui/FieldValue";
import { allOf, quoted } from "../../../ui/filter/text";
import { numberLocale } from "../../../ui/format";
import { lazy } from "../../../ui/lazy";
import { titleFieldNames } from "../../../ui/title";
import { textOf } from "../../../ui/Value";
import { TitleLink } from "../Cell";
import classes from "./map.module.css";
import { type Place, usePlaces } from "./places";

const WorldMap = lazy(() => import("./WorldMap").then((m) => ({ default: m.WorldMap })));

interface Props {
  entity: Entity;
  field: Field; // an address field
  filter: string;
}

const maxListedPlaces = 200; // places listed beside the map

// MapView shows the locations of a list's records on a map and in a list.
export default function MapView({ entity, field, filter }: Props) {
  const [measureName, setMeasureName] = useState("");
  const [selectedKey, setSelectedKey] = useState<string>();
  const numericFields = entity.fields.filter((f) => !f.retired && (f.kind === "decimal" || f.kind === "integer"));
  const measureField = numericFields.find((f) => f.name === measureName);
  const { places, unrated, error } = usePlaces(entity.name, field, filter, measureField);
  if (error) return <ErrorAlert error={error} />;
  if (!places) return <Skeleton flex={1} />;
  const placeKey = (p: Place) => `${p.city}\n${p.country}`;
  const selected = places.find((p) => placeKey(p) === selectedKey);
  const locatedPlaces = places.filter((p) => p.coordinates);
  const unrecognized = places.filter((p) => !p.coordinates && p.city);
  const noCity = places.filter((p) => !p.city).reduce((sum, p) => sum + p.count, 0);
  const unknownCity = unrecognized.reduce((sum, p) => sum + p.count, 0);
  return (
    <>
      <Group gap="xs">
        <Select
          size="xs"
          w={220}
          aria-label={i18n.t("Marker size")}
          data={[
            { value: "", label: i18n.t("By record count") },
            ...numericFields.map((f) => ({ value: f.name, label: i18n.t("By {field}", { field: f.label }) })),
          ]}
          value={measureName}
          allowDeselect={false}
          onChange={(to) => setMeasureName(to ?? "")}
        />
        <LeftOut currencies={unrated} />
        {(noCity > 0 || unknownCity > 0) && (
          <Text size="sm" title={unrecognized.map((p) => p.city).join(", ")}>
            {i18n.t("Not on the map: {noCity} without a city, {unknownCity} with an unrecognized city.", {
              noCity: noCity.toLocaleString(numberLocale()),
              unknownCity: unknownCity.toLocaleString(numberLocale()),
            })}
          </Text>
        )}
      </Group>
      <div className={classes.split}>
        <Suspense fallback={<Skeleton flex={1} />}>
          <WorldMap places={locatedPlaces} selected={selected} onSelect={(p) => setSelectedKey(placeKey(p))} />
        </Suspense>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be focusable */}
        <section className={classes.side} aria-label={i18n.t("Locations")} tabIndex={0}>
          {selected ? (
            <PlaceRecords
              {...{ entity, field, filter, measureField }}
              place={selected}
              onBack={() => setSelectedKey(undefined)}
            />
          ) : (
            <ul className={classes.rows}>
              {places
                .filter((p) => p.city)
                .slice(0, maxListedPlaces)
                .map((p) => (
                  <li key={placeKey(p)}>
                    <UnstyledButton className={classes.place} onClick={() => setSelectedKey(placeKey(p))}>
                      <span>
                        {p.city}
                        {p.country && `, ${p.country}`}
                      </span>
                      <span>{measureField ? formatSums(measureField, p) : p.count.toLocaleString(numberLocale())}</span>
                    </UnstyledButton>
                  </li>
                ))}
            </ul>
          )}
          <Text size="xs" mt="xs">
            {i18n.t("City data:")}{" "}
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

const formatSums = (field: Field, place: Place) => place.sums.map((sum) => textOf(field, sum)).join(" · ");

interface PlaceRecordsProps extends Props {
  measureField?: Field;
  place: Place;
  onBack: () => void;
}

// PlaceRecords lists the records in one place.
function PlaceRecords({ entity, field, filter, measureField, place, onBack }: PlaceRecordsProps) {
  const addressCondition = (name: string, value: string) =>
    value ? `${field.name}.${name} == ${quoted(value)}` : `${field.name}.${name} == null`;
  const records = useRecords({
    entity: entity.name,
    filter: allOf(filter, addressCondition("city", place.city), addressCondition("country", place.country)),
    sort: entity.title[0] ?? "",
    fields: titleFieldNames(entity).join(","),
  });
  return (
    <>
      <Button size="compact-sm" variant="subtle" onClick={onBack}>
        {i18n.t("All locations")}
      </Button>
      <Title order={2} size="md">
        {place.city}
      </Title>
      <Text size="sm">
        {i18n.t("{count, plural, one {# record} other {# records}}", { count: place.count })}
        {measureField && ` · ${measureField.label}: ${formatSums(measureField, place)}`}
      </Text>
      <ErrorAlert error={records.error} />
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
