import { i18n } from "@lingui/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Problem } from "../../api/client";
import { queries } from "../../api/hooks";
import { changeMany, type Mass, type MassResult } from "../../api/mass";
import type { Fields } from "../../api/records";
import { tellOfMass } from "./MassNote";

// useMass changes many records, tells how far it is, and at the end what became of it.
export function useMass(mass: Mass, onDone: () => void) {
  const [far, setFar] = useState<MassResult>();
  const run = useMutation({
    mutationFn: async ({ name, fields }: { name: string; fields?: Fields }) => {
      let reached: MassResult | undefined;
      try {
        return await changeMany(mass, name, fields, (result) => {
          reached = result;
          setFar(result);
        });
      } catch (error) {
        if (reached?.changed || (reached?.id && error instanceof Problem && error.code === "unreachable"))
          tellOfMass(mass.entity, reached, true);
        throw error;
      }
    },
    onSuccess: (result) => {
      tellOfMass(mass.entity, result);
      onDone();
    },
    onSettled: () => queries.invalidateQueries({ queryKey: ["list", mass.entity] }),
  });
  const done = far ? far.changed + far.failed : 0;
  return { ...run, done, progress: i18n.t("{done} done", { done }) };
}
