import { useState } from "preact/hooks";
import { region } from "../api";
import { Field, FormDialog, Icon, Input, Select } from "../ui";
import { navigate } from "./router";
import { sectionPath, type Section } from "./sections";

const common = `ap-northeast-1 ap-northeast-2 ap-south-1 ap-southeast-1 ap-southeast-2 ca-central-1 eu-central-1
  eu-north-1 eu-west-1 eu-west-2 eu-west-3 sa-east-1 us-east-1 us-east-2 us-west-1 us-west-2`.split(/\s+/);

/** Opens the current section in another region. A node serves regions of any name. */
export function RegionSwitch({ home, section }: { home: string; section?: Section }) {
  const [other, setOther] = useState<string>();
  const go = (name: string) =>
    navigate(`${sectionPath(section)}?region=${name === home ? "" : encodeURIComponent(name)}`);
  const options = [...new Set([home, ...common, region()]), { value: "", label: "Other…" }];
  return (
    <div class="app-region">
      <Icon name="globe" />
      <Select label="Region" value={region()} options={options} onValue={(name) => (name ? go(name) : setOther(""))} />
      {other !== undefined && (
        <FormDialog
          title="Switch region"
          submit="Switch"
          onSubmit={() => go(other)}
          onClose={() => setOther(undefined)}
        >
          <Field label="Name" hint="Lowercase letters, digits and hyphens, as in your client's configuration.">
            <Input value={other} onValue={setOther} required pattern="[a-z0-9\-]+" mono />
          </Field>
        </FormDialog>
      )}
    </div>
  );
}
