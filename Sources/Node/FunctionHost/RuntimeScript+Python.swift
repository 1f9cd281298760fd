/// The runtimes for deployed code. They need nothing but the interpreter and its standard library.
enum RuntimeScript {
    static let python: String = #"""
        import decimal, http.client, importlib, json, logging, os, sys, time, traceback, types

        API = os.environ["AWS_LAMBDA_RUNTIME_API"]


        def call(method, path, body=None):
            connection.request(method, "/2018-06-01/runtime/" + path, body)
            response = connection.getresponse()
            return response, response.read()


        def describe(error, kind=None, prefix=""):
            traceback.print_exc()
            return json.dumps({
                "errorType": kind or type(error).__name__,
                "errorMessage": prefix + str(error),
                "stackTrace": traceback.format_tb(error.__traceback__)[1:],
            }).encode()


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
                    client = given.get("client") and types.SimpleNamespace(**given["client"])
                    self.client_context = types.SimpleNamespace(custom=given.get("custom"), env=given.get("env"), client=client)

            def get_remaining_time_in_millis(self):
                return max(0, self._deadline - int(time.time() * 1000))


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
            if isinstance(value, decimal.Decimal):
                return int(value) if value == value.to_integral_value() else float(value)
            if isinstance(value, bytes):
                return value.decode()
            raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")


        def run(handler, headers, body):
            os.environ["_X_AMZN_TRACE_ID"] = headers["Lambda-Runtime-Trace-Id"]
            kind = "Runtime.UnmarshalError"
            try:
                event, context, kind = json.loads(body), Context(headers), None
                result = handler(event, context)
                kind = "Runtime.MarshalError"
                return "response", result if isinstance(result, bytes) else json.dumps(result, default=plain).encode()
            except Exception as error:
                return "error", describe(error, kind)


        def main():
            wanted, present = os.environ["AWS_EXECUTION_ENV"].split("_")[-1], "python%d.%d" % sys.version_info[:2]
            if wanted != present:
                print(f"warning: the function's runtime is {wanted}, and this host runs it with {present}", file=sys.stderr)
            logging.basicConfig(stream=sys.stdout, format="[%(levelname)s]\t%(asctime)s\t%(message)s")
            sys.path.insert(0, os.environ["LAMBDA_TASK_ROOT"])
            handler = load()
            while True:
                response, body = call("GET", "invocation/next")
                if response.status != 200:
                    return
                outcome, result = run(handler, response.headers, body)
                call("POST", f"invocation/{response.headers['Lambda-Runtime-Aws-Request-Id']}/{outcome}", result)


        if __name__ == "__main__":
            connection = http.client.HTTPConnection(API, timeout=None)
            main()

        """#
}
