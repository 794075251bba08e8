/** The error of a control request that was not carried out. */
export class Refusal extends Error {
  constructor(
    /** An HTTP status: 400 for a bad request, 409 for one that the cluster's state does not allow. */
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export const quoted = (text: string): string => JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
