import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useLayoutEffect, useRef, useState } from "react";

// hasDesign reports whether HTML has a layout, styles or remote images, which MailBody and the rich text editor drop.
export const hasDesign = (html: string) =>
  /<(!--\[if|(html|body|style|table|center|font)\b|[^<>]+\s((style|bgcolor|align)\s*=|src=["']?http))/i.test(html);

interface Props {
  title: string;
  html: string;
  remote?: boolean; // load images from other hosts without asking
  onChange?: (html: string) => void; // makes the text editable
}

const serialize = (doc: Document) =>
  (doc.doctype ? new XMLSerializer().serializeToString(doc.doctype) : "") + doc.documentElement.outerHTML;

// MailFrame shows untrusted HTML as a mail client would. The sandbox and the frame's own policy each forbid scripts.
export function MailFrame({ title, html, remote: initiallyRemote = false, onChange }: Props) {
  const [remote, setRemote] = useState(initiallyRemote);
  const [doc, setDoc] = useState<Document | null>(null);
  const shown = useRef<{ doc: Document; html: string; serialized: string }>(undefined);
  useLayoutEffect(() => {
    if (!doc) return;
    if (shown.current?.doc !== doc || shown.current.html !== html) {
      doc.open();
      doc.write(html);
      doc.close();
      shown.current = { doc, html, serialized: serialize(doc) };
    }
    doc.designMode = onChange ? "on" : "off";
    const report = () => {
      const serialized = serialize(doc);
      if (serialized === shown.current?.serialized) return;
      shown.current = { doc, html: serialized, serialized };
      onChange?.(serialized);
    };
    const listeners = new AbortController();
    const { signal } = listeners;
    doc.addEventListener("click", (e) => e.preventDefault(), { signal });
    doc.addEventListener("input", report, { signal });
    window.addEventListener("focus", report, { signal }); // Safari calls no listeners in a frame without scripts
    return () => listeners.abort();
  }, [doc, html, onChange]);
  return (
    <>
      <iframe
        key={String(remote)}
        title={title}
        src={remote ? "/mail-frame?remote" : "/mail-frame"}
        sandbox="allow-same-origin"
        onLoad={({ currentTarget: { contentDocument: loaded } }) => {
          if (loaded?.location.pathname === "/mail-frame") setDoc(loaded);
        }}
        style={{ display: "block", width: "100%", height: "50vh", border: 0, background: "white" }}
      />
      {!remote && /(src=|background=|url\()\S{0,6}http/i.test(html) && (
        <Button variant="subtle" size="compact-xs" onClick={() => setRemote(true)}>
          {i18n.t("Show remote images")}
        </Button>
      )}
    </>
  );
}
