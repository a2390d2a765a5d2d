import { client, isDenied, region } from "../../api";
import {
  SqlFormat,
  SqlService,
  type SqlDefinition,
  type SqlDiagnostic,
  type SqlInput,
  type SqlObject,
  type SqlResource,
  type SqlSchema,
} from "../../gen/runnel/v1/sql_pb";

export const sql = client(SqlService);

/** No application's name has a tilde. */
export const queryPath = "/sql/~query";
export const errorStream = "error_stream";

export const formats = [SqlFormat.JSON, SqlFormat.CSV].map((format) => ({
  value: String(format),
  label: SqlFormat[format],
}));

export const inputStream = (input?: SqlInput) => `${input?.namePrefix || "SOURCE_SQL_STREAM"}_001`;

/** Returns the columns of a schema, followed by those that the server adds if the code names them. */
export const nameableColumns = (schema?: SqlSchema) => (schema ? [...schema.columns, ...schema.optionalColumns] : []);

/** Where the records of a schema come from: a source, or an object. */
export interface Origin {
  source?: SqlResource;
  preprocessor?: string;
  object?: SqlObject;
}

export const discover = ({ source, preprocessor, object }: Origin, signal?: AbortSignal) =>
  sql.discoverInputSchema({ source, preprocessor, object, wideTypes: true, region: region() }, { signal });

/** Compiles a definition. It returns nothing to a user who may not check code, but may still run or save it. */
export async function validate(definition: SqlDefinition, signal?: AbortSignal) {
  try {
    return await sql.validateSql({ definition, region: region() }, { signal });
  } catch (error) {
    if (!isDenied(error)) throw error;
  }
}

/** Turns a single query into the stream and pump that an application needs. Only a stopped application may have errors. */
export async function asApplication(definition: SqlDefinition, running = false): Promise<SqlDefinition> {
  const checked = await validate(definition);
  const error = checked?.errors[0];
  if (error && running)
    throw new Error(`Not saved, because the application is running and the code has an error. ${describeError(error)}`);
  return { ...definition, code: checked?.applicationCode || definition.code };
}

export const describeError = (e: SqlDiagnostic) =>
  e.line ? `Line ${e.line}, column ${e.column}: ${e.message}` : e.message;
