"""Serves oidc-provider-mock over HTTPS on loopback, and prints its port: oidc_provider.py CERTIFICATE KEY.

The mock ignores PKCE, so this checks it.
"""

import base64
import hashlib
import sys
import urllib.parse

import flask
import oidc_provider_mock
import werkzeug.serving

app = oidc_provider_mock.app(require_client_registration=True, require_nonce=True)
challenges = {}


@app.after_request
def keep_challenge(response):
    for code in urllib.parse.parse_qs(urllib.parse.urlsplit(response.location or "").query).get("code", []):
        challenges[code] = (flask.request.args["code_challenge_method"], flask.request.args["code_challenge"])
    return response


@app.before_request
def check_verifier():
    if flask.request.path != "/oauth2/token":
        return None
    digest = hashlib.sha256(flask.request.form["code_verifier"].encode()).digest()
    proof = ("S256", base64.urlsafe_b64encode(digest).decode().rstrip("="))
    return None if challenges.get(flask.request.form["code"]) == proof else ({"error": "invalid_grant"}, 400)


server = werkzeug.serving.make_server("127.0.0.1", 0, app, threaded=True, ssl_context=tuple(sys.argv[1:]))
print(server.server_port, flush=True)
server.serve_forever()
