import { useBrief } from '../parts/brief.ts'

const SHOWN_MS = 2000

/**
 * Writes text to the clipboard. Browsers offer `navigator.clipboard` only to pages served from localhost or over HTTPS,
 * so other pages fall back to `document.execCommand`.
 */
async function copy(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text)
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData('text/plain', text)
    event.preventDefault()
  }
  addEventListener('copy', fill)
  const isCopied = document.execCommand('copy')
  removeEventListener('copy', fill)
  if (!isCopied) throw new Error('The browser refuses to copy.')
}

/**
 * A button that copies a text to the clipboard. The button's label changes to report success or failure. A notification
 * is not used, because the button may be in a dialog that would cover the notification.
 */
export function Copy({ what, text, isCut = false }: { what: string; text: string; isCut?: boolean }) {
  const [result, setResult] = useBrief<string>(SHOWN_MS)
  const run = () =>
    copy(text).then(
      () => setResult(isCut ? 'Copied the beginning' : 'Copied'),
      () => setResult('Not copied'),
    )
  return (
    <button type="button" class="quiet" title={`Copy the ${what}`} aria-live="polite" onClick={run}>
      {result ?? 'Copy'}
    </button>
  )
}
