import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { savedJournal } from "../../api/savedJournal.ts";
import { Problem } from "../../components/layout.tsx";
import { download } from "../../components/Payload.tsx";

export function DownloadJournal({ id }: { id: string }) {
  const saving = useMutation({ mutationFn: async () => download(await savedJournal(id), `${id}.json`) });
  return (
    <>
      <Button size="compact-xs" variant="default" loading={saving.isPending} onClick={() => saving.mutate()}>
        Download for check-upgrade
      </Button>
      <Problem error={saving.error} />
    </>
  );
}
