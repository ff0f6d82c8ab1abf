import { type ComponentProps, type ComponentType, createContext } from "react";
import type { RecordRef } from "../../api/types";
import type { QuickCreate } from "./QuickCreate";

// FormContext describes the record that a form edits, so that its pickers can rank by it and create related records.
export const FormContext = createContext<{ entity: string; account?: RecordRef | null } | undefined>(undefined);

// QuickCreateContext gives pickers the dialog that creates a record. They cannot import it, because it contains pickers.
export const QuickCreateContext = createContext<ComponentType<ComponentProps<typeof QuickCreate>> | undefined>(
  undefined,
);
