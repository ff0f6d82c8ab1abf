import { useLayoutEffect, useRef } from "react";
import css from "./mail.module.css";
import { safeDom } from "./safeHtml";

// MailBody shows HTML that the server has sanitized, and filters it again with safeDom. It includes an HTML parser, so
// pages near their size limit load it with lazy.
export function MailBody({ html }: { html: string }) {
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const body = safeDom(html);
    // Only the recipient has the secret link that such a placeholder stands for.
    for (const link of body.querySelectorAll('a[href^="https://link.invalid/"]')) link.replaceWith(...link.childNodes);
    ref.current?.replaceChildren(body);
  }, [html]);
  return <div ref={ref} className={`${css.text} ${css.body}`} />;
}
