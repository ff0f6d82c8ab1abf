import { useDisclosure } from "@mantine/hooks";
import { type ReactNode, Suspense } from "react";
import { useCanCreate } from "../../api/currentUser";
import { lazy } from "../../ui/lazy";

const LogCallDialog = lazy(() => import("./LogCallDialog").then((m) => ({ default: m.LogCallDialog })));

// useLogCall returns a function that starts logging a call, or undefined if the user may not, and the dialog to render.
export function useLogCall(): [(() => void) | undefined, ReactNode] {
  const [opened, dialog] = useDisclosure();
  const element = opened && (
    <Suspense>
      <LogCallDialog onClose={dialog.close} />
    </Suspense>
  );
  return [useCanCreate()("activity") ? dialog.open : undefined, element];
}
