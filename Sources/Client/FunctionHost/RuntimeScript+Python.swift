/// The runtimes for deployed code. They need nothing but the interpreter and its standard library.
enum RuntimeScript {
    static let python: String = #"""
        import decimal, http.client, importlib, json, logging, os, re, sys, time, traceback, types

        API = os.environ["AWS_LAMBDA_RUNTIME_API"]
        RUNTIME = os.environ["AWS_EXECUTION_ENV"].split("_")[-1]
        IS_JSON = os.environ.get("AWS_LAMBDA_LOG_FORMAT") == "JSON"
        HAS_RECORDS = os.environ.pop("BUSBAR_LOG_RECORDS", None)
        # The module json cannot write a Decimal exactly, so it writes a string with this mark, which is then unquoted.
        MARK = os.urandom(16).hex()
        request_id = ""


        def call(method, path, body=None):
            connection.request(method, "/2018-06-01/runtime/" + path, body, {"Busbar-Interpreter": "python%d.%d" % sys.version_info[:2]})
            response = connection.getresponse()
            return response, response.read()


        def write(text):
            """Writes one log event, in the form that OutputLines reads."""
            data = text.rstrip("\n").encode(errors="backslashreplace")
            data = (b"\xc0\x8d" + data.replace(b"\n", b"\xc0\x8a") if HAS_RECORDS else data) + b"\n"
            while data:
                data = data[os.write(1, data):]


        def timestamp(seconds):
            return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


        def describe(error, kind=None, prefix=""):
            """Logs an error, and returns it for the Runtime API."""
            kind, message, stack = kind or type(error).__name__, prefix + str(error), traceback.format_tb(error.__traceback__)[1:]
            fields = {"errorType": kind, "errorMessage": message, "requestId": request_id, "stackTrace": stack}
            if IS_JSON:
                write(json.dumps({"timestamp": timestamp(time.time()), "log_level": "ERROR", **fields}))
            else:
                lines = [f"[ERROR] {kind}: {message}\n" if message else f"[ERROR] {kind}\n", "Traceback (most recent call last):\n", *stack]
                cause = error.__cause__ or (None if error.__suppress_context__ else error.__context__)
                if cause is not None:
                    lines += ["Caused by:\n", *traceback.format_exception(type(cause), cause, cause.__traceback__)]
                write("".join(lines))
            return json.dumps(fields).encode()


        class LogHandler(logging.Handler):
            def emit(self, record):
                try:
                    write(self.format(record))
                except Exception:
                    self.handleError(record)


        class JSONFormatter(logging.Formatter):
            STANDARD = {*vars(logging.makeLogRecord({})), "message", "asctime", "aws_request_id", "tenant_id"}

            def format(self, record):
                fields = {
                    "timestamp": timestamp(record.created),
                    "level": record.levelname,
                    "message": record.getMessage(),
                    "logger": record.name,
                    "requestId": request_id,
                }
                if record.exc_info and record.exc_info[0]:
                    kind, error, stack = record.exc_info
                    fields.update(stackTrace=traceback.format_tb(stack), errorType=kind.__name__, errorMessage=str(error))
                    fields["location"] = f"{record.pathname}:{record.funcName}:{record.lineno}"
                extra = {name: value for name, value in vars(record).items() if name not in self.STANDARD and name not in fields}
                return json.dumps({**fields, **extra}, default=str, ensure_ascii=False)


        class Context:
            function_name = os.environ["AWS_LAMBDA_FUNCTION_NAME"]
            function_version = os.environ["AWS_LAMBDA_FUNCTION_VERSION"]
            memory_limit_in_mb = os.environ["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"]
            log_group_name = os.environ["AWS_LAMBDA_LOG_GROUP_NAME"]
            log_stream_name = os.environ["AWS_LAMBDA_LOG_STREAM_NAME"]
            identity = types.SimpleNamespace(cognito_identity_id=None, cognito_identity_pool_id=None)
            client_context = tenant_id = None

            def __init__(self, headers):
                self.aws_request_id = headers["Lambda-Runtime-Aws-Request-Id"]
                self.invoked_function_arn = headers["Lambda-Runtime-Invoked-Function-Arn"]
                self._deadline = int(headers["Lambda-Runtime-Deadline-Ms"])
                if "Lambda-Runtime-Client-Context" in headers:
                    given = json.loads(headers["Lambda-Runtime-Client-Context"])
                    names = "installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name"
                    client = given.get("client")
                    if client is not None:
                        client = types.SimpleNamespace(**{**dict.fromkeys(names), **client})
                    self.client_context = types.SimpleNamespace(custom=given.get("custom"), env=given.get("env"), client=client)

            def get_remaining_time_in_millis(self):
                return max(0, self._deadline - int(time.time() * 1000))

            def log(self, message):
                write(str(message))


        def load():
            module, _, name = os.environ["_HANDLER"].rpartition(".")
            kind, prefix = "Runtime.MalformedHandlerName", ""
            try:
                if not module:
                    raise ValueError(f"Bad handler '{name}': it must be MODULE.FUNCTION")
                kind = None
                loaded = importlib.import_module(module.replace("/", "."))
                kind = "Runtime.HandlerNotFound"
                return getattr(loaded, name)
            except Exception as error:
                if isinstance(error, ImportError):
                    kind, prefix = "Runtime.ImportModuleError", f"Unable to import module '{module}': "
                elif isinstance(error, SyntaxError):
                    kind, prefix = "Runtime.UserCodeSyntaxError", f"Syntax error in module '{module}': "
                call("POST", "init/error", describe(error, kind, prefix))
                sys.exit(1)


        def plain(value):
            if isinstance(value, (str, int, float)):
                return value
            if isinstance(value, decimal.Decimal):
                return float("nan") if value.is_nan() else MARK + str(value)
            if isinstance(value, bytes):
                return value.decode()
            if callable(getattr(value, "_asdict", None)):
                value = value._asdict()
            if isinstance(value, dict):
                return {key.decode() if isinstance(key, bytes) else key: plain(each) for key, each in value.items()}
            return [plain(each) for each in value] if isinstance(value, (list, tuple)) else value


        def marshal(result):
            if isinstance(result, bytes):
                return result
            text = json.dumps(plain(result), ensure_ascii=RUNTIME in [f"python3.{minor}" for minor in range(12)])
            return re.sub(f'"{MARK}([^"]*)"', r"\1", text).encode(errors="backslashreplace")


        def run(handler, headers, body):
            os.environ["_X_AMZN_TRACE_ID"] = headers["Lambda-Runtime-Trace-Id"]
            kind, prefix = "Runtime.UnmarshalError", "Unable to unmarshal input: "
            try:
                event, context, kind, prefix = json.loads(body), Context(headers), None, ""
                result = handler(event, context)
                kind, prefix = "Runtime.MarshalError", "Unable to marshal response: "
                return "response", marshal(result)
            except Exception as error:
                return "error", describe(error, kind, prefix)


        def identify(record):
            record.aws_request_id, record.tenant_id = request_id, None
            return True


        def prepare_logging():
            logging.Formatter.converter = time.gmtime
            form = "[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s"
            sink = LogHandler()
            sink.setFormatter(JSONFormatter() if IS_JSON else logging.Formatter(form, "%Y-%m-%dT%H:%M:%S"))
            sink.addFilter(identify)
            logging.root.addHandler(sink)
            if IS_JSON:
                levels = {"TRACE": 1, "DEBUG": logging.DEBUG, "WARN": logging.WARNING, "ERROR": logging.ERROR, "FATAL": logging.CRITICAL}
                logging.root.setLevel(levels.get(os.environ.get("AWS_LAMBDA_LOG_LEVEL"), logging.INFO))


        def main():
            global request_id
            prepare_logging()
            sys.path.insert(0, os.environ["LAMBDA_TASK_ROOT"])
            handler = load()
            while True:
                response, body = call("GET", "invocation/next")
                if response.status != 200:
                    return
                request_id = response.headers["Lambda-Runtime-Aws-Request-Id"]
                outcome, result = run(handler, response.headers, body)
                call("POST", f"invocation/{request_id}/{outcome}", result)


        if __name__ == "__main__":
            connection = http.client.HTTPConnection(API, timeout=None)
            main()

        """#
}
