import type { QuerySummary } from "../../gen/runnel/v1/query_pb";

export type Row = (string | null)[];

export interface Column {
  name: string;
  /** As the Athena API names it. */
  type: string;
}

export interface Result {
  columns: Column[];
  rows: Row[];
  truncated: boolean;
  /** Missing if the console stopped reading because the rows were too large. */
  summary?: QuerySummary;
}

export const isNumeric = ({ type }: Column) =>
  /^(tinyint|smallint|integer|bigint|float|real|double|decimal)$/.test(type);
