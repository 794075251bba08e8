/** What the client needs of a validator: the Standard Schema interface, which Zod, Valibot and ArkType implement. */
import { badRequest } from '../../common/api/errors.js';

/** One reason why a schema refuses a value. */
export interface SchemaIssue {
  readonly message: string;
  /** Where in the value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A schema's verdict: the value, or its issues. */
export type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** Any Standard Schema (version 1), synchronous or not. It accepts an `Input`, and makes an `Output` of it. */
export interface Schema<Input = unknown, Output = Input> {
  readonly '~standard': {
    /** Checks a value, and may transform it. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** A schema may itself be a function, as in ArkType. */
export const isSchema = (given: unknown): given is Schema =>
  typeof (given as Partial<Schema> | null | undefined)?.['~standard']?.validate === 'function';

export function checkSchema(given: unknown): void {
  if (given === undefined || isSchema(given)) return;
  throw badRequest(
    `client: the schema is ${given === null ? 'null' : `of type ${typeof given}`} and has no "~standard"; ` +
      'it must be a Standard Schema, such as a schema of Zod 3.24+ or Valibot 1+',
  );
}

const ISSUES_SHOWN = 5;

export function describeIssues(issues: readonly SchemaIssue[]): string {
  const shown = issues.slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
    const where = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return where === '' ? message : `${where}: ${message}`;
  });
  if (issues.length > ISSUES_SHOWN) shown.push(`and ${issues.length - ISSUES_SHOWN} more`);
  return shown.join('; ') || 'it does not match the schema';
}
