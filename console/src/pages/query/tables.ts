import { awsList, isNotFound } from "../../api";

export interface CatalogTable {
  name: string;
  isView: boolean;
  columns: { name: string; type: string; partition: boolean }[];
}

interface GlueColumn {
  Name: string;
  Type?: string;
}

interface GlueTable {
  Name: string;
  TableType?: string;
  StorageDescriptor?: { Columns?: GlueColumn[] };
  PartitionKeys?: GlueColumn[];
}

export async function listTables(DatabaseName: string, signal: AbortSignal): Promise<CatalogTable[]> {
  const tables = await awsList<GlueTable>("glue", "GetTables", "TableList", { DatabaseName }, signal).catch(
    (error: unknown) => {
      if (isNotFound(error)) return []; // Even "default" may not exist yet.
      throw error;
    },
  );
  const columns = (list: GlueColumn[] | undefined, partition: boolean) =>
    (list ?? []).map(({ Name, Type = "" }) => ({ name: Name, type: Type, partition }));
  return tables.map((table) => ({
    name: table.Name,
    isView: table.TableType === "VIRTUAL_VIEW",
    columns: [...columns(table.StorageDescriptor?.Columns, false), ...columns(table.PartitionKeys, true)],
  }));
}
