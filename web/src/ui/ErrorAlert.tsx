import { Alert } from "@mantine/core";
import { Problem } from "../api/client";
import { labelOfName } from "./labels";

// ErrorAlert shows the error of a request, if there is one. A validation error starts with what is invalid.
export const ErrorAlert = ({ error }: { error?: Error | null }) =>
  error && (
    <Alert color="red">
      {error instanceof Problem &&
        ["invalid", "required"].includes(error.code) &&
        error.item &&
        `${labelOfName(error.item) ?? error.item}: `}
      {error.message}
    </Alert>
  );
