"""An OpenID Connect issuer on loopback, with its own certificate authority. The `openssl` command signs its tokens."""

import base64
import http.server
import json
import pathlib
import ssl
import subprocess
import tempfile
import threading
import time

import harness
import rsa
from pyasn1.codec.der import decoder

CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}
AUDIENCE, SUBJECT = "sts.amazonaws.com", "system:serviceaccount:shop:worker"


def openssl(*arguments, data=b""):
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def encode(value):
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer:
    def __init__(self, bearer=None, host="127.0.0.1"):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=harness.WORK))
        self.keys, self.requests, self.bearer = {}, 0, bearer
        self.authority, key = str(self.folder / "tls.pem"), str(self.folder / "tls.key")
        openssl(
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={self.folder.name}",
            "-addext", f"subjectAltName=IP:{host}", "-keyout", key, "-out", self.authority,
        )
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer.requests += 1
                discovery = json.dumps({"issuer": issuer.url, "jwks_uri": issuer.keys_url})
                body = (issuer.key_set() if self.path == "/keys" else discovery).encode()
                if self.path == "/redirect":
                    self.send_response(302)
                    self.send_header("Location", issuer.url + "/keys")
                else:
                    self.send_response(200 if self.headers["Authorization"] == (issuer.bearer and f"Bearer {issuer.bearer}") else 401)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer((host, 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.authority, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        self.name = f"{host}:{server.server_port}"
        self.url = f"https://{self.name}"
        self.keys_url = self.url + "/keys"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.add_key("ES256")

    def add_key(self, name, bits=2048):
        """Publishes a key on the curve of the algorithm `name`, or else an RSA key."""
        file = str(self.folder / name)
        if name in CURVES:
            curve, size = CURVES[name]
            openssl("genpkey", "-algorithm", "EC", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-out", file)
            point = openssl("pkey", "-in", file, "-pubout", "-outform", "DER")[-2 * size :]
            fields = {"kty": "EC", "crv": curve, "x": encode(point[:size]), "y": encode(point[size:])}
        else:
            openssl("genrsa", "-out", file, str(bits))
            public = rsa.PublicKey.load_pkcs1_openssl_pem(openssl("pkey", "-in", file, "-pubout"))
            fields = {"kty": "RSA", "n": encode(public.n.to_bytes(bits // 8, "big")), "e": "AQAB"}
        self.keys[name] = {"kid": name, **fields}

    def key_set(self):
        return json.dumps({"keys": list(self.keys.values())})

    def token(self, key="ES256", algorithm=None, header=None, **claims):
        """A signed token. A claim that is None is left out."""
        algorithm = algorithm or key
        claims = {"iss": self.url, "aud": [AUDIENCE], "sub": SUBJECT, "exp": int(time.time()) + 3_600, **claims}
        text = encode({"alg": algorithm, "kid": key, **(header or {})}) + "." + encode({k: v for k, v in claims.items() if v is not None})
        signature = openssl("dgst", f"-sha{algorithm[2:]}", "-sign", str(self.folder / key), data=text.encode())
        if key in CURVES:
            pair = decoder.decode(signature)[0]
            signature = b"".join(int(pair[index]).to_bytes(CURVES[key][1], "big") for index in (0, 1))
        return f"{text}.{encode(signature)}"

    def register(self, iam):
        """Registers the issuer, and returns the statement of a trust policy for `SUBJECT`."""
        arn = iam.create_open_id_connect_provider(Url=self.url, ClientIDList=[AUDIENCE])["OpenIDConnectProviderArn"]
        return {"Principal": {"Federated": arn}, "Condition": {"StringEquals": {f"{self.name}:sub": SUBJECT}}}
