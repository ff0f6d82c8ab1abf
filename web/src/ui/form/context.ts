import { createContext } from "react";
import type { RecordRef } from "../../api/types";

// FormContext describes the record that a form edits, so that its pickers can rank by it and create related records.
export const FormContext = createContext<{ entity: string; account?: RecordRef | null } | undefined>(undefined);
