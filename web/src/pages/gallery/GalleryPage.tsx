import { Button, Group, SimpleGrid, Stack, Text, TextInput, Title } from "@mantine/core";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import { Avatar, IconTile } from "../../ui/Avatar";
import { isoDate } from "../../ui/dates";
import { RelativeDate, Sum } from "../../ui/FieldValue";
import { Icon, iconNames } from "../../ui/Icon";
import { EmptyState, PageHeader, Panel, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { Phone } from "../../ui/Phone";
import { RecordChip } from "../../ui/RecordChip";
import { Row, Rows, statusField } from "../../ui/Rows";
import { StepBar } from "../../ui/StepBar";
import { ChoiceTag, colors, Tag } from "../../ui/Tag";

const sizes = ["xs", "sm", "md", "lg", "xl"];
const surfaces = ["canvas", "surface", "sunken", "line", "success", "warning"];
const euros = { amount: "12500.50", currency: "EUR" };
const longName = "Internationale Handelsgesellschaft für Büro- und Betriebsausstattung mbH & Co. KG";

// GalleryPage shows every part of the design system. It exists only in the development build, and is not translated.
export function GalleryPage() {
  const entities = useSchema().data?.entities ?? [];
  const [tab, setTab] = useState("All");
  const day = (n: number) => isoDate(new Date(), n);
  return (
    <Stack gap="sm">
      <PageHeader
        title="Design system"
        note="Switch the theme and the density in the user menu"
        actions={<Button>Main action</Button>}
      />
      <SimpleGrid cols={{ base: 1, md: 3 }} spacing="sm">
        <Panel title="Type scale">
          <Title order={2} size="h1">
            Page title
          </Title>
          {sizes.map((size) => (
            <Text key={size} size={size}>
              Text {size}
            </Text>
          ))}
          <Text c="dimmed" size="xs">
            Secondary text
          </Text>
        </Panel>
        <Panel title="Spacing and surfaces">
          {sizes.map((size) => (
            <Group key={size} gap="xs">
              <span
                style={{
                  width: `var(--mantine-spacing-${size})`,
                  height: 10,
                  background: "var(--mantine-color-anchor)",
                }}
              />{" "}
              {size}
            </Group>
          ))}
          {surfaces.map((name) => (
            <Group key={name} gap="xs">
              <span style={{ width: 28, height: 14, outline: "1px solid gray", background: `var(--app-${name})` }} />{" "}
              --app-{name}
            </Group>
          ))}
        </Panel>
        <Panel title="Icons">
          <Group gap="sm">
            {iconNames.map((name) => (
              <span key={name} title={name}>
                <Icon name={name} size={18} />
              </span>
            ))}
          </Group>
        </Panel>
        <Panel title="Avatars and record chips">
          <Group gap="xs">
            <Avatar entity="contact" title="Ana Reis" size={40} />
            <Avatar entity="account" title="Quay Chandlers" size={40} />
            <Avatar entity="order" title="ORD-1" size={40} />
            <IconTile name="phone" color="green" />
            <RecordChip entity="user" id="" title="Olivia Bennett" />
            <RecordChip entity="account" id="" title={longName} />
          </Group>
        </Panel>
        <Panel title="Values">
          <Stack gap={2} align="start">
            {[0, 1, 5, 40].map((n) => (
              <RelativeDate key={n} value={day(n)} />
            ))}
            <RelativeDate value={day(-3)} overdue />
            <span>
              <Phone number="+61270104455" />
            </span>
            <Sum amounts={[euros, { amount: "900", currency: "AUD" }]} />
          </Stack>
        </Panel>
        <Panel title="Controls">
          <Stack gap="xs">
            <TabBar label="Example">
              {["All", "Mine"].map((name) => (
                <Tab key={name} active={tab === name} count={name.length} onClick={() => setTab(name)}>
                  {name}
                </Tab>
              ))}
            </TabBar>
            <StepBar
              label="Progress"
              steps={[
                { label: "Done", state: "done" },
                { label: "Current", state: "partly", current: true },
                { label: "Open", state: "open" },
              ]}
            />
            <TextInput label="Input" />
            <Group gap="xs">
              <Button>Main</Button>
              <Button variant="default">Other</Button>
              <Button variant="subtle">Minor</Button>
            </Group>
          </Stack>
        </Panel>
        <Panel title="Rows" note="2">
          <Rows>
            <Row
              start={<Avatar entity="account" title={longName} size={28} />}
              title={longName}
              to="/gallery"
              detail="Second line"
              end={<Sum amounts={[euros]} />}
            />
            <Row
              start={<IconTile name="task" />}
              title="Send the catalog"
              to="/gallery"
              end={<RelativeDate value={day(1)} />}
            />
          </Rows>
        </Panel>
        <Panel title="Skeleton">
          <RowsSkeleton />
        </Panel>
        <Panel title="Empty state">
          <EmptyState icon="target" title="No open opportunities" hint="Say what to do next.">
            <Button>Create one</Button>
          </EmptyState>
        </Panel>
      </SimpleGrid>
      <Panel title="Status and stage colors">
        <p>
          {[...colors, "gray"].map((color) => (
            <Tag key={color} color={color}>
              {color}
            </Tag>
          ))}
        </p>
        {entities
          .filter((e) => !e.system)
          .map((entity) => {
            const field = statusField(entity);
            return (
              field && (
                <p key={entity.name}>
                  {entity.label}:{" "}
                  {field.options?.map((o) => (
                    <ChoiceTag key={o.value} field={field} value={o.value} />
                  ))}
                </p>
              )
            );
          })}
      </Panel>
    </Stack>
  );
}
