import type { AriaAttributes, ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Link } from "../app/router";
import { Icon, type IconName } from "./icon";
import { toastError } from "./toast";

interface ButtonProps extends AriaAttributes {
  variant?: "primary" | "danger" | "ghost";
  small?: boolean;
  icon?: IconName;
  /** The accessible name and tooltip, for a button without text. */
  label?: string;
  title?: string;
  class?: string;
  busy?: boolean;
  disabled?: boolean;
  /** Makes the button a link. */
  to?: string;
  type?: "button" | "submit";
  /** A returned promise shows progress, and its failure shows a toast. */
  onClick?: (event: MouseEvent) => unknown;
  children?: ComponentChildren;
}

export function Button(props: ButtonProps) {
  const { variant, small, icon, label, busy, disabled, to, type = "button", onClick, children, ...rest } = props;
  const [pending, setPending] = useState(false);
  const working = busy || pending;
  const shared = {
    title: label,
    "aria-label": label,
    ...rest,
    class: ["button", variant && `button-${variant}`, small && "button-small", !children && "button-square", rest.class]
      .filter(Boolean)
      .join(" "),
    children: (
      <>
        {icon && <Icon name={icon} size={small ? 14 : 16} />}
        {children}
      </>
    ),
  };

  function click(event: MouseEvent) {
    if (working) return event.preventDefault();
    const result = onClick?.(event);
    if (!(result instanceof Promise)) return;
    setPending(true);
    result.catch(toastError).finally(() => setPending(false));
  }

  if (to && !disabled) return <Link {...shared} to={to} onClick={click} />;
  // A working button is not disabled, because it would lose the keyboard focus.
  return <button {...shared} type={type} disabled={disabled} aria-disabled={working || undefined} onClick={click} />;
}
