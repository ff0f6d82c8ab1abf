import { FormDialog } from "./FormDialog";
import { NewRecordForm, type NewRecordProps } from "./NewRecordForm";
import { newLabel } from "./newRecord";

// QuickCreate creates a record in a dialog. Closing the dialog keeps the draft.
export const QuickCreate = ({ onClose, onCreated, ...form }: NewRecordProps & { onClose: () => void }) => (
  <FormDialog title={newLabel(form.entity)} onClose={onClose}>
    <NewRecordForm
      {...form}
      onDiscard={onClose}
      onCreated={(record) => {
        onClose();
        onCreated(record);
      }}
    />
  </FormDialog>
);
