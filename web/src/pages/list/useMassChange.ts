import { i18n } from "@lingui/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Problem } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { type MassResult, type MassTarget, massUpdate } from "../../api/mass";
import type { Fields } from "../../api/records";
import { notifyMassResult } from "./MassNotification";

// useMassChange runs a mass update or delete, tracks its progress and reports the result.
export function useMassChange(target: MassTarget, onDone: () => void) {
  const [partialResult, setPartialResult] = useState<MassResult>();
  const mutation = useMutation({
    mutationFn: async ({ name, fields }: { name: string; fields?: Fields }) => {
      let lastResult: MassResult | undefined;
      try {
        return await massUpdate(target, name, fields, (result) => {
          lastResult = result;
          setPartialResult(result);
        });
      } catch (error) {
        if (lastResult?.changed || (lastResult?.id && error instanceof Problem && error.code === "unreachable"))
          notifyMassResult(target.entity, lastResult, !fields, true);
        throw error;
      }
    },
    onSuccess: (result, { fields }) => {
      notifyMassResult(target.entity, result, !fields);
      onDone();
    },
    onSettled: () => queryClient.invalidateQueries({ queryKey: ["list", target.entity] }),
  });
  const done = partialResult ? partialResult.changed + partialResult.failed : 0;
  return { ...mutation, done, progress: i18n.t("{done} processed", { done }) };
}
