const KEY = 'odradek.theme'
const THEMES = { 'light dark': 'System theme', light: 'Light', dark: 'Dark' }

/** Returns the browser's storage, or undefined if access to it throws, as it does when cookies are blocked. */
function storage(): Storage | undefined {
  try {
    return localStorage
  } catch {
    return undefined
  }
}

const { style } = document.documentElement
style.colorScheme = storage()?.getItem(KEY) ?? 'light dark'

function choose(theme: string): void {
  style.colorScheme = theme
  storage()?.setItem(KEY, theme)
}

export const ThemeChoice = () => (
  <select aria-label="Theme" value={style.colorScheme} onChange={({ currentTarget }) => choose(currentTarget.value)}>
    {Object.entries(THEMES).map(([value, name]) => (
      <option key={value} value={value}>
        {name}
      </option>
    ))}
  </select>
)
