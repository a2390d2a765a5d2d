import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api";
import { Store, useStore } from "../app/store";
import { Button } from "./button";
import { Field, Input } from "./form";
import { ErrorNotice } from "./states";
import { toastError } from "./toast";

interface DialogProps {
  title: ComponentChildren;
  onClose: () => void;
  wide?: boolean;
  children?: ComponentChildren;
}

function Modal({ title, onClose, wide, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    dialog.querySelector<HTMLElement>(".control:enabled")?.focus();
    // Closing before removal returns the focus to the element that opened the dialog.
    return () => dialog.close();
  }, []);
  return (
    <dialog
      ref={ref}
      class="dialog"
      data-wide={wide}
      aria-labelledby={id}
      onClose={(event) => event.currentTarget.isConnected && onClose()}
    >
      <div class="dialog-head">
        <h2 id={id} class="grow">
          {title}
        </h2>
        <Button variant="ghost" small icon="close" label="Close" onClick={() => onClose()} />
      </div>
      {children}
    </dialog>
  );
}

/** A modal dialog that is open while it is mounted. */
export function Dialog({ footer, children, ...modal }: DialogProps & { footer?: ComponentChildren }) {
  return (
    <Modal {...modal}>
      <div class="dialog-body stack">{children}</div>
      {footer && <div class="dialog-foot">{footer}</div>}
    </Modal>
  );
}

interface FormDialogProps extends DialogProps {
  /** The submit button's text. */
  submit: string;
  danger?: boolean;
  disabled?: boolean;
  onSubmit: () => unknown;
}

/** A form that closes when onSubmit succeeds, and otherwise shows the error and keeps the input. */
export function FormDialog({ submit, danger, disabled, onSubmit, children, ...modal }: FormDialogProps) {
  const form = useRef<HTMLFormElement>(null);
  const action = useAction(async () => {
    try {
      await onSubmit();
      if (form.current) modal.onClose();
    } catch (error) {
      if (form.current) throw error;
      toastError(error); // The user closed the dialog without waiting.
    }
  });
  return (
    <Modal {...modal}>
      <form
        ref={form}
        onInput={() => action.error && action.reset()}
        onSubmit={(event) => {
          event.preventDefault();
          event.stopPropagation();
          if (!disabled) void action.run();
        }}
      >
        <div class="dialog-body stack">{children}</div>
        <div class="dialog-foot">
          <ErrorNotice error={action.error} />
          <Button onClick={() => modal.onClose()}>Cancel</Button>
          <Button type="submit" variant={danger ? "danger" : "primary"} busy={action.busy} disabled={disabled}>
            {submit}
          </Button>
        </div>
      </form>
    </Modal>
  );
}

interface Question {
  title: string;
  body?: ComponentChildren;
  /** The confirming button's text, such as "Delete stream". */
  action: string;
  /** A name that the user must type first. */
  typed?: string;
  danger?: boolean;
}

const pending = new Store<{ question: Question; resolve: (confirmed: boolean) => void } | undefined>(undefined);

function answer(confirmed: boolean) {
  pending.value?.resolve(confirmed);
  pending.set(undefined);
}

// Going back can change the region, where the same name means another resource.
addEventListener("popstate", () => answer(false));

/** Asks before a destructive action. */
export function confirm(question: Question): Promise<boolean> {
  answer(false);
  return new Promise((resolve) => pending.set({ question, resolve }));
}

export function Confirmations() {
  const question = useStore(pending)?.question;
  useLayoutEffect(() => () => answer(false), []);
  return question ? <Confirmation key={question} {...question} /> : null;
}

function Confirmation({ title, body, action, typed, danger = true }: Question) {
  const [text, setText] = useState("");
  return (
    <FormDialog
      title={title}
      submit={action}
      danger={danger}
      disabled={!!typed && text !== typed}
      onSubmit={() => answer(true)}
      onClose={() => answer(false)}
    >
      {body && <div>{body}</div>}
      {typed && (
        <Field
          label={
            <>
              Type <code>{typed}</code> to confirm
            </>
          }
        >
          <Input value={text} onValue={setText} mono />
        </Field>
      )}
    </FormDialog>
  );
}
