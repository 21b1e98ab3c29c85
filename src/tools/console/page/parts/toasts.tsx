import { useLayoutEffect, useRef } from 'preact/hooks'
import { useBrief } from './brief.ts'

const SHOWN_MS = 6000

interface Toast {
  readonly text: string
  readonly isError: boolean
}

let show: (toast: Toast) => void = () => {}

/** Shows a notification for a few seconds, to tell the user the result of an action. */
export const toast = (text: string): void => show({ text, isError: false })
export const toastError = (error: unknown): void => show({ text: (error as Error).message, isError: true })

export function Toasts() {
  const [current, setCurrent] = useBrief<Toast>(SHOWN_MS)
  show = setCurrent
  const box = useRef<HTMLParagraphElement>(null)
  // The popover that was shown last lies above each open dialog.
  useLayoutEffect(() => {
    box.current?.hidePopover()
    box.current?.showPopover()
  }, [current])
  return (
    <div class="toasts" role="status">
      {current && (
        <p ref={box} popover="manual" class={current.isError ? 'bad' : ''}>
          {current.text}
        </p>
      )}
    </div>
  )
}
