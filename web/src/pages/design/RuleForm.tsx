import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, List, Modal, Select, Stack, Switch, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { Problem } from "../../api/client";
import { type RuleText, type Trial, tryRule } from "../../api/design";
import { queries, useSchema } from "../../api/hooks";
import { change, create, tokenOf } from "../../api/records";
import type { Item } from "../../api/types";
import { InputLink } from "../../ui/InputLink";
import { Expression } from "./Expression";
import { ruleKinds } from "./rules";

const newest = 500;
const members = ["name", "entity", "kind", "field", "expression", "message"] as const;

// RuleForm makes or changes a rule. Before a rule is in force it is tried on records that are there.
export function RuleForm({ rule, onClose }: { rule?: Item; onClose: () => void }) {
  const schema = useSchema();
  const entities = schema.data?.entities ?? [];
  const [text, setText] = useState(
    () =>
      ({
        kind: "validation",
        ...Object.fromEntries(members.map((m) => [m, String(rule?.[m] ?? (m === "kind" ? "validation" : ""))])),
      }) as RuleText,
  );
  const [active, setActive] = useState(rule ? rule.active === true : true);
  const [record, setRecord] = useState<{ id: string; title: string } | null>(null);
  const [trial, setTrial] = useState<Trial & { of: string }>();
  const [fault, setFault] = useState<Problem>();
  const [busy, setBusy] = useState(false);
  const set = (part: Partial<RuleText>) => setText({ ...text, ...part });
  const entity = entities.find((e) => e.name === text.entity);
  const kind = ruleKinds().find((k) => k.value === text.kind);
  const now = JSON.stringify(text);
  const tried = trial?.of === now;
  const place = fault?.item && /^\d+:\d+$/.test(fault.item) ? fault.item : "";
  const at = (member: string) => (fault?.item === member ? fault.detail : undefined);
  const attempt = async (what: () => Promise<void>) => {
    setBusy(true);
    setFault(undefined);
    try {
      await what();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      setFault(error);
    } finally {
      setBusy(false);
    }
  };
  const attemptOn = (on: { record?: string; last?: number }) =>
    attempt(async () => setTrial({ ...(await tryRule(text, on)), of: now }));
  const save = () =>
    attempt(async () => {
      if (active && !tried) {
        const found = await tryRule(text, { last: newest });
        setTrial({ ...found, of: now });
        if (found.broken > 0) return; // it is shown, and saved when that is asked again
      }
      const fields = { ...text, field: text.field || null, message: text.message || null, active };
      await (rule ? change("rule", rule.id, tokenOf(rule), fields) : create("rule", fields));
      await queries.invalidateQueries({ queryKey: ["list", "rule"] });
      notifications.show({
        color: "green",
        withCloseButton: false,
        message: i18n.t("Saved. Branches have it within a second."),
      });
      onClose();
    });
  return (
    <Modal opened onClose={onClose} size="xl" title={rule ? String(rule.name) : i18n.t("New rule")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          save();
        }}
      >
        <Stack>
          {fault && !place && !members.some((m) => m === fault.item) && (
            <Alert color="red" role="alert">
              {fault.message}
            </Alert>
          )}
          <TextInput
            label={i18n.t("Name")}
            value={text.name}
            onChange={(e) => set({ name: e.currentTarget.value })}
            error={at("name")}
            maxLength={120}
            required
            data-autofocus
          />
          <Group grow align="flex-start">
            <Select
              label={i18n.t("For")}
              data={entities.filter((e) => !e.system && !e.retired).map((e) => ({ value: e.name, label: e.label }))}
              value={text.entity || null}
              onChange={(name) => {
                set({ entity: name ?? "", field: "" });
                setRecord(null);
              }}
              error={at("entity")}
              searchable
              required
            />
            <Select
              label={i18n.t("What it does")}
              data={ruleKinds()}
              value={text.kind}
              onChange={(k) => set({ kind: k ?? "validation" })}
              error={at("kind")}
              allowDeselect={false}
            />
          </Group>
          <Select
            label={i18n.t("Field")}
            description={kind?.field ? undefined : i18n.t("At which the message is shown.")}
            data={(entity?.fields ?? []).filter((f) => !f.retired).map((f) => ({ value: f.name, label: f.label }))}
            value={text.field || null}
            onChange={(field) => set({ field: field ?? "" })}
            error={at("field")}
            searchable
            clearable={!kind?.field}
            required={kind?.field}
          />
          <Expression
            entity={entity}
            entities={entities}
            text={text.expression}
            onText={(expression) => set({ expression })}
            error={place ? fault?.detail : at("expression")}
            place={place}
          />
          <TextInput
            label={i18n.t("What people are told who break it")}
            description={i18n.t("Say what to do: A sale that is won has an amount.")}
            value={text.message}
            onChange={(e) => set({ message: e.currentTarget.value })}
            error={at("message")}
            maxLength={300}
          />
          <Group align="flex-end">
            <Button
              variant="light"
              disabled={!text.entity || !text.expression}
              onClick={() => attemptOn({ last: newest })}
            >
              {i18n.t("Try it on the {n} newest", { n: newest })}
            </Button>
            {text.entity && (
              <InputLink
                key={text.entity}
                name="record"
                label={i18n.t("or on one record")}
                target={text.entity}
                typed={record}
                onType={(chosen) => {
                  setRecord(chosen);
                  if (chosen && text.expression) attemptOn({ record: chosen.id });
                }}
              />
            )}
          </Group>
          <div role="status">{tried && trial && <Found trial={trial} entity={text.entity} />}</div>
          <Group justify="space-between">
            <Switch label={i18n.t("In force")} checked={active} onChange={(e) => setActive(e.currentTarget.checked)} />
            <Group>
              <Button variant="default" onClick={onClose}>
                {i18n.t("Cancel")}
              </Button>
              <Button type="submit" loading={busy}>
                {active && tried && trial && trial.broken > 0 ? i18n.t("Save nevertheless") : i18n.t("Save")}
              </Button>
            </Group>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}

function Found({ trial, entity }: { trial: Trial; entity: string }) {
  const { broken, checked } = trial;
  if (broken === 0) {
    return (
      <Alert color="green">
        {i18n.t("{n, plural, one {The record keeps it.} other {All # records keep it.}}", { n: checked })}
      </Alert>
    );
  }
  return (
    <Alert color="orange">
      <Text size="sm">
        {i18n.t("It is not so in {broken} of {checked}. They stay as they are until somebody changes them.", {
          broken,
          checked,
        })}
      </Text>
      <List size="sm">
        {trial.examples.map((example) => (
          <List.Item key={example.id}>
            <Anchor component={Link} to={`/${entity}/${example.id}`} target="_blank" inherit underline="always">
              {example.title || example.id}
            </Anchor>
            : {example.message.replace(/^[\w.]+: /, "")}
          </List.Item>
        ))}
      </List>
    </Alert>
  );
}
