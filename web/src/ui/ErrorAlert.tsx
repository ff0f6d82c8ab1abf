import { Alert, type AlertProps } from "@mantine/core";
import { Problem } from "../api/client";
import { labelOfName } from "./labels";

// ErrorAlert shows an error, if there is one. A validation error starts with what is invalid. children follow the
// message, and offer a way to continue.
export const ErrorAlert = ({ error, children, ...props }: AlertProps & { error?: Error | string | null }) =>
  error ? (
    <Alert color="red" {...props}>
      {typeof error === "string" ? error : messageOf(error)}
      {children && <div>{children}</div>}
    </Alert>
  ) : null;

function messageOf(error: Error): string {
  const item = error instanceof Problem && ["invalid", "required"].includes(error.code) && error.item;
  return item ? `${labelOfName(item) ?? item}: ${error.message}` : error.message;
}
