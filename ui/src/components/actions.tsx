// What every change has in common: the permission, the confirmation and the report.
import { Button, type ButtonProps, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { CircleCheck } from "lucide-react";
import { type ComponentProps, type ReactNode, useEffect, useState } from "react";
import { queryClient } from "../api/http.ts";
import { hasRole, type Role, useSession } from "../api/session.ts";
import { Problem } from "./layout.tsx";

const TOAST_MS = 5000;
let showToast: (text: string) => void = () => {};

export function Toasts() {
  const [toast, setToast] = useState<{ text: string }>();
  useEffect(() => {
    showToast = (text) => setToast({ text });
    const timer = setTimeout(() => setToast(undefined), TOAST_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  return (
    <div role="status" aria-label="Notifications">
      {toast && (
        <div className="toast">
          <CircleCheck size={16} />
          {toast.text}
        </div>
      )}
    </div>
  );
}

/** Runs a change, shows the text that it returns, and refreshes the page's data. */
export function useChange(change: () => Promise<string>, onDone?: () => void) {
  return useMutation({
    mutationFn: change,
    onSuccess: (report) => {
      showToast(report);
      onDone?.();
    },
    onSettled: () => void queryClient.invalidateQueries({ predicate: ({ queryKey }) => queryKey[0] !== "preview" }),
  });
}

/** A button that is disabled for a token without the role that it needs. */
export function ChangeButton({ needs, disabled, ...props }: { needs: Role } & ButtonProps & ComponentProps<"button">) {
  const canChange = hasRole(useSession(), needs);
  return (
    <Button
      disabled={disabled || !canChange}
      title={canChange ? undefined : `This needs a token with the role ${needs}.`}
      {...props}
    />
  );
}

/** A dialog is removed when it closes, so Mantine cannot return the focus itself. */
export function Dialog({
  title,
  onClose,
  size,
  children,
}: {
  title: string;
  onClose: () => void;
  size?: string;
  children: ReactNode;
}) {
  const [opener] = useState(document.activeElement);
  useEffect(() => () => (opener as HTMLElement | null)?.focus(), [opener]);
  return (
    <Modal opened onClose={onClose} title={title} size={size} closeOnClickOutside={false}>
      {children}
    </Modal>
  );
}

interface ConfirmProps {
  title: string;
  confirm: string;
  isDestructive?: boolean;
  disabled?: boolean;
  size?: string;
  change: () => Promise<string>;
  onClose: () => void;
  children: ReactNode;
}

export function ConfirmDialog({
  title,
  confirm,
  isDestructive,
  disabled,
  size,
  change,
  onClose,
  children,
}: ConfirmProps) {
  const mutation = useChange(change, onClose);
  return (
    <Dialog title={title} onClose={onClose} size={size}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          mutation.mutate();
        }}
      >
        {children}
        <Problem error={mutation.error} />
        <div className="row end">
          <Button variant="default" onClick={onClose}>
            Back
          </Button>
          <Button
            type="submit"
            color={isDestructive ? "red" : undefined}
            disabled={disabled}
            loading={mutation.isPending}
          >
            {confirm}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

/** A button for a destructive change, which asks first. */
export function ConfirmButton(props: {
  needs: Role;
  label: string;
  title: string;
  effect: string;
  change: () => Promise<string>;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ChangeButton needs={props.needs} size="xs" variant="default" onClick={() => setOpen(true)}>
        {props.label}
      </ChangeButton>
      {isOpen && (
        <ConfirmDialog
          title={props.title}
          confirm={props.label}
          isDestructive
          change={props.change}
          onClose={() => setOpen(false)}
        >
          <p>{props.effect}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
