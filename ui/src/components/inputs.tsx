import { Button, Textarea, type TextareaProps, TextInput, type TextInputProps } from "@mantine/core";
import { ChevronLeft, ChevronRight } from "lucide-react";
import { useState } from "react";

/** A text field whose value starts a request. It applies what was typed on Enter, or when it loses the focus. */
export function AppliedInput({
  value = "",
  onApply,
  ...props
}: Omit<TextInputProps, "value"> & { value?: string; onApply: (value: string | undefined) => void }) {
  const [draft, setDraft] = useState<string>();
  function apply() {
    if (draft !== undefined && draft !== value) onApply(draft || undefined);
    setDraft(undefined);
  }
  return (
    <TextInput
      spellCheck={false}
      autoComplete="off"
      {...props}
      value={draft ?? value}
      onChange={(event) => setDraft(event.currentTarget.value)}
      onBlur={apply}
      onKeyDown={(event) => event.key === "Enter" && apply()}
    />
  );
}

/** A field for code. Ctrl+Enter submits its form. */
export function CodeInput({ onText, ...props }: TextareaProps & { onText: (text: string) => void }) {
  return (
    <Textarea
      classNames={{ input: "code-input" }}
      spellCheck={false}
      autoCapitalize="off"
      resize="vertical"
      {...props}
      onChange={(event) => onText(event.currentTarget.value)}
      onKeyDown={(event) =>
        event.key === "Enter" && (event.ctrlKey || event.metaKey) && event.currentTarget.form?.requestSubmit()
      }
    />
  );
}

/** An absent handler disables its button. Shows nothing if there is only one page. */
export function Pager({ onPrevious, onNext }: { onPrevious?: () => void; onNext?: () => void }) {
  if (!onPrevious && !onNext) return null;
  return (
    <div className="card-foot row end">
      <Button
        variant="default"
        size="xs"
        leftSection={<ChevronLeft size={14} />}
        disabled={!onPrevious}
        onClick={onPrevious}
      >
        Previous
      </Button>
      <Button variant="default" size="xs" rightSection={<ChevronRight size={14} />} disabled={!onNext} onClick={onNext}>
        Next
      </Button>
    </div>
  );
}

/** The cursors of the pages that the user has gone through. */
export function useCursors() {
  const [cursors, setCursors] = useState<string[]>([]);
  return {
    after: cursors.at(-1),
    pager: (next: string | undefined) => ({
      onPrevious: cursors.length ? () => setCursors(cursors.slice(0, -1)) : undefined,
      onNext: next === undefined ? undefined : () => setCursors([...cursors, next]),
    }),
  };
}
