/** Names for the requests and results of the lock and election operations (operations/lock.ts). */
import type { Operation, Request, RequestBody, Result, ResultBody } from './registry.js';

type Coordination = Extract<Operation, `${'lock' | 'election'}.${string}`>;

export type CoordinationRequest = Exclude<Request<Coordination>, { op: 'lock.list' }>;
export type CoordinationResult = Result<Coordination>;
export type CampaignRequest = RequestBody<'election.campaign'>;
export type ObserveRequest = RequestBody<'election.observe'>;
export type LockResult = ResultBody<'lock.lock'>;
