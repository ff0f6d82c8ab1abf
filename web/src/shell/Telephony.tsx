import { i18n } from "@lingui/core";
import { Anchor } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useQuery } from "@tanstack/react-query";
import { useRouter } from "@tanstack/react-router";
import { useCallback, useEffect, useRef, useState } from "react";
import { type Call, callEvents, callPath } from "../api/calls";
import { api } from "../api/client";
import { useSchema } from "../api/hooks";
import { ActionDialog } from "../ui/form/ActionDialog";
import { Phone } from "../ui/Phone";

const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
// A hidden tab has no frames.
const nextFrame = () => (document.hidden ? wait(0) : new Promise(requestAnimationFrame));

// useOpenCall returns a function that shows who is calling and opens the page of the call. If the user may have unsaved
// input, it offers a link to a new tab instead. That includes all editors, such as those in Settings, whose changes need
// no typing.
function useOpenCall(): (call: Call) => void {
  const router = useRouter();
  const entities = useSchema().data?.entities;
  const hasTyped = useRef(false);
  useEffect(() => {
    const controller = new AbortController();
    const set = (value: boolean) => () => {
      hasTyped.current = value;
    };
    for (const type of ["input", "paste"])
      document.addEventListener(type, set(true), { capture: true, signal: controller.signal });
    callEvents.addEventListener("logged", set(false), { signal: controller.signal });
    controller.signal.onabort = router.subscribe("onBeforeNavigate", (event) => event.pathChanged && set(false)());
    return () => controller.abort();
  }, [router]);
  return useCallback(
    (call) => {
      const [, page = ""] = router.state.location.pathname.split("/");
      const isRecordPage = page !== "campaign" && entities?.some((e) => e.name === page);
      const canLeave = isRecordPage || ["", "call", "desk", "agenda"].includes(page);
      const opens = canLeave && !hasTyped.current && !document.querySelector("[role=dialog]");
      notifications.show({
        id: call.activity,
        title: call.caller || call.number || i18n.t("Number withheld"),
        autoClose: opens ? 2_000 : 120_000,
        style: { transition: "none" },
        message: opens ? (
          i18n.t("Call")
        ) : (
          <Anchor
            href={`/app${callPath(call)}`}
            target="_blank"
            inherit
            onClick={() => notifications.hide(call.activity)}
          >
            {i18n.t("Open this call in a new tab")}
          </Anchor>
        ),
      });
      // The page takes much longer to render, so the notification is painted first.
      if (opens)
        void nextFrame()
          .then(nextFrame)
          .then(() => router.navigate({ href: callPath(call) }));
    },
    [router, entities],
  );
}

// Telephony opens incoming calls. If the user has a line that can start calls, it also handles the tel: links.
export function Telephony() {
  const open = useOpenCall();
  const [number, setNumber] = useState<string>();
  const [dialed, setDialed] = useState<Call>();
  const line = useQuery({ queryKey: ["dialer"], queryFn: ({ signal }) => api.get("/calls/dialer", { signal }) }).data
    ?.line;
  useEffect(() => {
    // Every tab gets the event. The first to take the lock opens the call, so the tab in use goes first.
    const onCall = async (event: Event) => {
      const call = (event as CustomEvent<Call>).detail;
      if (!document.hasFocus()) await wait(document.hidden ? 300 : 20);
      await navigator.locks.request(`tradepost.call/${call.activity}`, { ifAvailable: true }, async (lock) => {
        if (!lock) return;
        open(call);
        await wait(120_000);
      });
    };
    callEvents.addEventListener("call", onCall);
    return () => callEvents.removeEventListener("call", onCall);
  }, [open]);
  useEffect(() => {
    if (!line) return;
    const onClick = (event: MouseEvent) => {
      const link = (event.target as Element).closest("a[href^='tel:']");
      if (!link) return;
      event.preventDefault();
      setNumber(link.getAttribute("href")?.replace(/^tel:|;.*/g, ""));
    };
    document.addEventListener("click", onClick, true);
    return () => document.removeEventListener("click", onClick, true);
  }, [line]);
  useEffect(() => {
    if (!dialed || number) return; // the dialog must close first
    setDialed(undefined);
    open(dialed);
  }, [dialed, number, open]);
  if (!number) return null;
  return (
    <ActionDialog
      title={i18n.t("Outgoing call")}
      label={i18n.t("Start call")}
      action={() => api.post("/calls", { body: { number } }).then(setDialed)}
      onClose={() => setNumber(undefined)}
    >
      <b>
        <Phone number={number} />
      </b>
      {i18n.t("Your phone rings first. Answer it to be connected.")}
    </ActionDialog>
  );
}
