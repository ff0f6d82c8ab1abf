import { useRouter } from "@tanstack/react-router";
import type { AnchorHTMLAttributes, MouseEvent } from "react";

interface Props extends AnchorHTMLAttributes<HTMLAnchorElement> {
  entity: string;
  id: string;
}

// RecordLink links to a record. Unlike the router's Link, it does not rerender when the URL changes, which
// matters in lists with hundreds of links.
export function RecordLink({ entity, id, ...props }: Props) {
  const router = useRouter();
  const to = `/${entity}/${id}`;
  const onClick = (event: MouseEvent) => {
    if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    router.navigate({ to });
  };
  const preload = () => router.preloadRoute({ to });
  return <a {...props} href={`${router.basepath}${to}`} onClick={onClick} onPointerEnter={preload} onFocus={preload} />;
}
