/** A value in DynamoDB JSON. */
export interface Value {
  S?: string;
  N?: string;
  B?: string;
  BOOL?: boolean;
  SS?: string[];
  NS?: string[];
  BS?: string[];
  L?: Value[];
  M?: Item;
}

export type Item = Record<string, Value>;

export const parseItem = (json: Uint8Array) => JSON.parse(new TextDecoder().decode(json)) as Item;

/** Returns a value as ordinary JSON. Numbers keep all their 38 digits. */
export function plainJson(value: Value): string {
  if (value.M)
    return `{${Object.entries(value.M)
      .map(([name, member]) => `${JSON.stringify(name)}:${plainJson(member)}`)
      .join()}}`;
  const list = value.L?.map(plainJson) ?? value.NS;
  return list
    ? `[${list.join()}]`
    : (value.N ?? JSON.stringify(value.S ?? value.B ?? value.BOOL ?? value.SS ?? value.BS ?? null));
}

export function attributeText(item: Item, name: string): string {
  const value = Object.hasOwn(item, name) ? item[name] : undefined;
  return value ? (value.S ?? value.B ?? plainJson(value)) : "";
}
