import { useState } from 'preact/hooks'
import { useAbout } from '../api.ts'
import { CLIENT_SETTINGS } from '../client-settings.ts'
import { Dialog } from '../parts/dialog.tsx'
import { Select } from '../parts/fields.tsx'
import { toast, toastError } from '../parts/toasts.tsx'

/** A button for a dialog that shows the settings with which common clients connect to the cluster. */
export function Connect() {
  const about = useAbout()
  const [isOpen, setOpen] = useState(false)
  const [client, setClient] = useState(Object.keys(CLIENT_SETTINGS)[0]!)
  const settings = CLIENT_SETTINGS[client]!(about).filter(Boolean).join('\n')
  const copy = () => navigator.clipboard.writeText(settings).then(() => toast('The settings are copied.'), toastError)
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Connect
      </button>
      {isOpen && (
        <Dialog title="Connect a client" style="wide" onClose={() => setOpen(false)}>
          <Select
            label="Client"
            name="client"
            options={Object.keys(CLIENT_SETTINGS)}
            initial={client}
            onChange={setClient}
          />
          <pre>{settings}</pre>
          {about.usesTls && <p>The client must also trust the certificate of the brokers.</p>}
          {about.registryUrl && (
            <p>
              The schema registry is at <code>{about.registryUrl}</code>.
            </p>
          )}
          {/* The Copy button needs the clipboard API, which browsers offer only on localhost or over HTTPS. */}
          {isSecureContext && (
            <div class="actions">
              <button type="button" onClick={copy}>
                Copy
              </button>
            </div>
          )}
        </Dialog>
      )}
    </>
  )
}
