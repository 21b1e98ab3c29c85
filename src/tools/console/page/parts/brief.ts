import { useLayoutEffect, useState } from 'preact/hooks'

/** A state that is cleared `shownMs` after its last change. */
export function useBrief<T>(shownMs: number): [T | undefined, (value: T) => void] {
  const [shown, show] = useState<T | undefined>(undefined)
  // A plain effect runs after the next paint. Until then, the timer of the former value could clear the new one.
  useLayoutEffect(() => {
    const timer = shown === undefined ? undefined : setTimeout(() => show(undefined), shownMs)
    return () => clearTimeout(timer)
  }, [shown])
  return [shown, show]
}
