import { i18n } from "@lingui/core";
import { ActionIcon, Menu } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { fetchPage, parseProblem } from "../api/client";
import { newID } from "../api/records";
import { Icon } from "../ui/Icon";

async function sendEvent(event: { call_id: string; status: string; number?: unknown }) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch("/demo/call", { method: "POST", headers, body: JSON.stringify(event) });
  if (!response.ok) throw parseProblem(response, await response.text());
}

async function callFromContact(status: string): Promise<string> {
  const { items } = await fetchPage("contact", { filter: "phone != null", fields: "phone", limit: 20 });
  const id = newID();
  await sendEvent({ call_id: id, status, number: items[Math.floor(Math.random() * items.length)]?.phone });
  return id;
}

// DemoChannels plays the part of a customer in the demo: it calls the user, and links to the sample forms.
export function DemoChannels() {
  const [liveCall, setLiveCall] = useState("");
  const { mutate: run } = useMutation({
    mutationFn: (action: () => Promise<unknown>) => action(),
    onError: (error) => notifications.show({ color: "red", message: error.message }),
  });
  const call = () => callFromContact("answered").then(setLiveCall);
  const hangUp = () => sendEvent({ call_id: liveCall, status: "completed" }).then(() => setLiveCall(""));
  const miss = () =>
    callFromContact("no_answer").then(() =>
      notifications.show({ message: i18n.t("The missed call is in your tasks.") }),
    );
  return (
    <Menu>
      <Menu.Target>
        <ActionIcon
          variant="subtle"
          color="gray"
          size="lg"
          visibleFrom="sm"
          aria-label={i18n.t("Demo: calls and web forms")}
        >
          <Icon name="phone" />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => run(liveCall ? hangUp : call)}>
          {liveCall ? i18n.t("Hang up") : i18n.t("Incoming call")}
        </Menu.Item>
        <Menu.Item onClick={() => run(miss)}>{i18n.t("Missed call")}</Menu.Item>
        <Menu.Divider />
        <Menu.Item component="a" href="/forms/contact" target="_blank">
          {i18n.t("Lead form")}
        </Menu.Item>
        <Menu.Item component="a" href="/forms/support" target="_blank">
          {i18n.t("Case form")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
