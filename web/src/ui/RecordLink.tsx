import { useRouter } from "@tanstack/react-router";
import type { AnchorHTMLAttributes, MouseEvent } from "react";

interface Props extends AnchorHTMLAttributes<HTMLAnchorElement> {
  entity: string;
  id: string;
}

// RecordLink leads to a record. Lists have hundreds of them: unlike the router's own links, it is not
// drawn anew whenever the address changes.
export function RecordLink({ entity, id, ...props }: Props) {
  const router = useRouter();
  const to = `/${entity}/${id}`;
  const go = (event: MouseEvent) => {
    if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    router.navigate({ to });
  };
  const prepare = () => router.preloadRoute({ to });
  return <a {...props} href={`${router.basepath}${to}`} onClick={go} onPointerEnter={prepare} onFocus={prepare} />;
}
