import { client, isDenied, isDisabled, useQuery } from "../../api";
import { DoctorService } from "../../gen/runnel/v1/doctor_pb";

/** A polled query for which denied access and a disabled service are states of their own, not errors. */
export function usePermitted<T>(load: (signal: AbortSignal) => Promise<T>, every: number, deps: unknown[] = []) {
  const query = useQuery(load, deps, { every });
  const state = { ...query, denied: isDenied(query.error), disabled: isDisabled(query.error) };
  return state.denied || state.disabled ? { ...state, data: undefined, error: undefined } : state;
}

export function useDiagnosis(every: number) {
  return usePermitted((signal) => client(DoctorService).diagnose({}, { signal }), every);
}

/** Capitalizes a message that was written for a terminal, unless it is a command. */
export function sentence(text: string): string {
  return text.startsWith("runnel ") ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
