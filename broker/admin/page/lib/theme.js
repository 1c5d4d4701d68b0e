// Light or dark: as the system prefers, unless the user has chosen one.

const THEME_KEY = 'ternmq-theme'
const systemIsDark = matchMedia('(prefers-color-scheme: dark)')

export function setUpThemeButton (button) {
  const systemTheme = () => systemIsDark.matches ? 'dark' : 'light'
  const otherTheme = () => (localStorage.getItem(THEME_KEY) ?? systemTheme()) === 'dark' ? 'light' : 'dark'
  function apply () {
    document.documentElement.style.colorScheme = localStorage.getItem(THEME_KEY) ?? ''
    button.textContent = otherTheme() === 'dark' ? 'Dark' : 'Light'
    button.ariaLabel = `Switch to the ${otherTheme()} theme`
    window.dispatchEvent(new Event('themechange'))
  }
  button.addEventListener('click', () => {
    if (otherTheme() === systemTheme()) localStorage.removeItem(THEME_KEY)
    else localStorage.setItem(THEME_KEY, otherTheme())
    apply()
  })
  systemIsDark.addEventListener('change', apply)
  apply()
}
