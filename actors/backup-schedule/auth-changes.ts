/**
 * Decides when a change of users, roles or passwords calls for an extra backup. Without one, a restore of this member's
 * newest file would let in clients that are locked out now, or even every client.
 */
import { FIRST_STEP } from '../../common/auth/accounts.js';

/** A script's changes share one backup: it waits for a pause in them, but not for longer than the maximum. */
const QUIET_MS = 3_000;
const WAIT_MS_MAX = 60_000;
/** A member rests this many times as long as its last backup took, so that frequent changes do not keep it busy. */
const REST_FACTOR = 10;
const REST_MS_MAX = 900_000;

export class AuthChanges {
  /** The steps (common/auth/accounts.ts) of this member's newest backup, and of its state. */
  #savedStep = FIRST_STEP;
  #seenStep = FIRST_STEP;
  /** When the first and the last change that the backup lacks were seen. */
  #first_ms = Infinity;
  #last_ms = Infinity;
  #rested_ms = -Infinity;

  observe(step: number, now_ms: number): void {
    if (step === this.#seenStep) return;
    this.#seenStep = step;
    this.#first_ms = Math.min(this.#first_ms, now_ms);
    this.#last_ms = now_ms;
  }

  noteBackup(step: number, took_ms: number, now_ms: number): void {
    this.#savedStep = step;
    this.#first_ms = step < this.#seenStep ? now_ms : Infinity;
    this.#rested_ms = now_ms + Math.min(REST_FACTOR * took_ms, REST_MS_MAX);
  }

  needsBackup(now_ms: number): boolean {
    if (this.#seenStep <= this.#savedStep || now_ms < this.#rested_ms) return false;
    return now_ms - this.#last_ms >= QUIET_MS || now_ms - this.#first_ms >= WAIT_MS_MAX;
  }
}
