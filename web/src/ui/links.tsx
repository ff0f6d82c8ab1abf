// These links check their path and parameters against the routes, which Mantine's component property cannot do.
import { Anchor, type AnchorProps, Button, type ButtonProps, type ElementProps } from "@mantine/core";
import { createLink } from "@tanstack/react-router";

export const AnchorLink = createLink((props: AnchorProps & ElementProps<"a", keyof AnchorProps>) => (
  <Anchor {...props} />
));

export const ButtonLink = createLink((props: ButtonProps & ElementProps<"a", keyof ButtonProps>) => (
  <Button component="a" {...props} />
));
