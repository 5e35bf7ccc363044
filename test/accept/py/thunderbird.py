"""Drives Thunderbird without a screen."""

import contextlib
import json
import pathlib
import subprocess

from marionette_driver.marionette import Marionette

PREFERENCES = {
    "mail.provider.suppress_dialog_on_startup": True,
    "mail.shell.checkDefaultClient": False,
    "mail.server.default.login_at_startup": False,
    "mail.server.default.use_condstore": True,
    "mail.biff.show_alert": False,
    "network.manage-offline-status": False,
    "offline.autoDetect": False,
    "signon.rememberSignons": True,
}
UNTIL = "const until = async holds => { while (!await holds()) await new Promise(go => setTimeout(go, 100)); };"


@contextlib.contextmanager
def thunderbird(profile, prelude, arguments):
    """Gives a function that runs a script in it, after the prelude and with two arguments."""

    def step(script):
        wrapped = f"(async () => {{ {UNTIL} {prelude} {script} }})()"
        result = driver.execute_async_script(
            wrapped + ".then(arguments[2], e => arguments[2]({failed: '' + e}));", arguments, script_timeout=60_000)
        assert not isinstance(result, dict), result
        return result

    pathlib.Path(profile, "user.js").write_text(
        "".join(f'user_pref("{name}", {json.dumps(value)});\n' for name, value in PREFERENCES.items()))
    program = subprocess.Popen(
        ["thunderbird", "--headless", "--marionette", "--remote-allow-system-access", "--profile", profile],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        driver = Marionette("127.0.0.1", port=2828)
        driver.start_session(timeout=120)
        driver.set_context("chrome")
        yield step
    finally:
        program.kill()
        program.wait()
