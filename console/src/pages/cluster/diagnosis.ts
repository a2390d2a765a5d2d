import { client, isDenied, useQuery } from "../../api";
import { DoctorService } from "../../gen/runnel/v1/doctor_pb";

/** A polled query for which denied access is a state of its own, not an error. */
export function usePermitted<T>(load: (signal: AbortSignal) => Promise<T>, every: number, deps: unknown[] = []) {
  const query = useQuery(load, deps, { every });
  const denied = isDenied(query.error);
  return denied ? { ...query, denied, data: undefined, error: undefined } : { ...query, denied };
}

export function useDiagnosis(every: number) {
  return usePermitted((signal) => client(DoctorService).diagnose({}, { signal }), every);
}

/** Capitalizes a message that was written for a terminal, unless it is a command. */
export function sentence(text: string): string {
  return text.startsWith("runnel ") ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
