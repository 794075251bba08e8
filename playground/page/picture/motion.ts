/** The moment that the picture shows while it moves from one step to the next. */
import { useEffect, useState } from 'react';
import type { Step } from '../../player/session.js';
import type { Player } from '../use-player.js';
import { arrivalShare } from './geometry.js';

export interface Moment {
  readonly step: Step;
  /** The step before, while messages still arrive. Then the step itself. */
  readonly shown: Step;
  readonly before: Step | undefined;
  readonly isArriving: boolean;
  /** How far the arriving, or else the leaving, has come: 0 to 1. */
  readonly share: number;
}

export function useMoment({ step, before, motion_ms }: Player): Moment {
  const [motion, setMotion] = useState({ step, progress: 1 });
  const isStill = motion_ms === 0 || before === undefined;
  useEffect(() => {
    if (isStill) return undefined;
    let start_ms: number | undefined;
    const draw = (now_ms: number) => {
      start_ms ??= now_ms;
      const progress = Math.min(1, (now_ms - start_ms) / motion_ms);
      setMotion({ step, progress });
      if (progress < 1) frame = requestAnimationFrame(draw);
    };
    let frame = requestAnimationFrame(draw);
    return () => {
      cancelAnimationFrame(frame);
      setMotion({ step, progress: 0 });
    };
  }, [step, isStill, motion_ms]);
  if (isStill) return { step, shown: step, before, isArriving: false, share: 1 };
  const progress = motion.step === step ? motion.progress : 0;
  if (progress < arrivalShare) return { step, shown: before, before, isArriving: true, share: progress / arrivalShare };
  return { step, shown: step, before, isArriving: false, share: (progress - arrivalShare) / (1 - arrivalShare) };
}
