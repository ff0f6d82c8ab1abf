import { Button, type ButtonProps } from "@mantine/core";
import { Suspense, useState } from "react";
import { useCanCreate } from "../../api/currentUser";
import type { EmailTarget } from "../../api/email";
import { Icon, type IconName } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";

const Composer = lazy(() => import("./Composer").then((m) => ({ default: m.Composer })));

// ComposeButton opens the Composer, for users who may send email.
export function ComposeButton({
  target,
  icon,
  label,
  ...props
}: ButtonProps & { target: EmailTarget; icon: IconName; label: string }) {
  const [open, setOpen] = useState(false);
  if (!useCanCreate()("activity")) return null;
  return (
    <>
      <Button
        {...props}
        leftSection={<Icon name={icon} size={14} />}
        onPointerEnter={Composer.preload}
        onClick={() => setOpen(true)}
      >
        {label}
      </Button>
      <Suspense>{open && <Composer target={target} onClose={() => setOpen(false)} />}</Suspense>
    </>
  );
}
