/** Names for the requests and results of the lock and election operations (operations/lock.ts). */
import type { Operation, Request, RequestBody, Result, ResultBody } from './registry.js';

type Coordination = Extract<Exclude<Operation, 'lock.list'>, `${'lock' | 'election'}.${string}` | 'kv.register'>;

export type CoordinationRequest = Request<Coordination>;
export type CoordinationResult = Result<Coordination>;
export type CampaignRequest = RequestBody<'election.campaign'>;
export type ObserveRequest = RequestBody<'election.observe'>;
export type LockResult = ResultBody<'lock.lock'>;
