extension RuntimeScript {
    static let node: String = #"""
        "use strict";
        const fs = require("fs"), http = require("http"), path = require("path"), { pathToFileURL } = require("url");
        const env = { ...process.env }, agent = new http.Agent({ keepAlive: true }), request = http.request, { setImmediate } = globalThis;
        const { format } = require("util"), identity = { "busbar-interpreter": `nodejs${parseInt(process.versions.node)}.x` };
        const isJSON = env.AWS_LAMBDA_LOG_FORMAT === "JSON", output = process.stdout.write.bind(process.stdout);
        delete process.env.BUSBAR_LOG_RECORDS;
        // What a full pipe does not take would otherwise come after the end of its invocation, or be lost at an exit.
        for (const stream of [process.stdout, process.stderr]) stream._handle?.setBlocking?.(true);
        let requestId;

        // Writes one log event, in the form that OutputLines reads.
        function write(text) {
          if (!env.BUSBAR_LOG_RECORDS) return void output(`${text}\n`);
          const bytes = Buffer.from(text).toString("latin1").replace(/\n/g, "\xc0\x8a");
          output(Buffer.from(`\xc0\x8d${bytes}\n`, "latin1"));
        }

        function errorFields(error) {
          if (!(error instanceof Error)) return { errorType: typeof error, errorMessage: String(error) };
          return { errorType: error.name, errorMessage: error.message, stackTrace: String(error.stack).split("\n") };
        }

        function log(level, values) {
          const timestamp = new Date().toISOString();
          if (!isJSON) return write(`${timestamp}\t${requestId}\t${level}\t${format(...values)}`);
          const head = { timestamp, level, requestId }, error = values.find((value) => value instanceof Error);
          if (values.length !== 1) return write(JSON.stringify({ ...head, message: format(...values), ...(error && errorFields(error)) }));
          write(serialized({ ...head, message: error ? errorFields(error) : values[0] }, { ...head, message: format(...values) }));
        }

        // JSON has no form for cycles and big integers.
        function serialized(value, substitute) {
          try {
            return JSON.stringify(value);
          } catch {
            return JSON.stringify(substitute);
          }
        }

        for (const name of ["log", "trace", "debug", "info", "warn", "error", "fatal"]) {
          console[name] = (...values) => log(name === "log" ? "INFO" : name.toUpperCase(), values);
        }

        function call(method, target, body) {
          return new Promise((resolve, reject) => {
            request(`http://${env.AWS_LAMBDA_RUNTIME_API}/2018-06-01/runtime/${target}`, { method, agent, headers: identity }, (response) => {
              const parts = [];
              response.on("data", (part) => parts.push(part)).on("error", reject);
              response.on("end", () => resolve([response, Buffer.concat(parts)]));
            }).on("error", reject).end(body);
          });
        }

        // Logs an error, and returns it for the Runtime API.
        function describe(error, title) {
          const { stackTrace, ...fields } = errorFields(error), plain = { ...fields, stack: stackTrace };
          const details = error instanceof Error ? { ...fields, ...error, cause: error.cause && format(error.cause), stack: stackTrace } : plain;
          log("ERROR", isJSON ? [title, error] : [`${title} \t${serialized(details, plain)}`]);
          return JSON.stringify({ ...fields, trace: stackTrace });
        }

        const failure = (name, message) => Object.assign(new Error(message), { name: `Runtime.${name}` });

        // Finds a folder with `main` or `index.js`, or a package.
        function resolved(name, paths) {
          try {
            return require.resolve(name, { paths });
          } catch {
            return undefined;
          }
        }

        async function load() {
          const [stem, ...names] = path.basename(env._HANDLER).split(".");
          if (names.length === 0) throw failure("MalformedHandlerName", `Bad handler '${stem}': it must be FILE.FUNCTION`);
          const base = path.resolve(env.LAMBDA_TASK_ROOT, path.dirname(env._HANDLER), stem);
          const paths = [env.LAMBDA_TASK_ROOT, path.dirname(base)];
          const file = [".js", ".mjs", ".cjs"].map((end) => base + end).find((name) => fs.existsSync(name))
            ?? [base, path.join(path.dirname(env._HANDLER), stem), stem].map((name) => resolved(name, paths)).find(Boolean);
          if (!file) throw failure("ImportModuleError", `Cannot find module '${stem}'`);
          const loaded = await import(pathToFileURL(file)).catch((error) => {
            if (error instanceof SyntaxError) throw failure("UserCodeSyntaxError", String(error));
            throw /MODULE_NOT_FOUND/.test(error?.code) ? failure("ImportModuleError", String(error)) : error;
          });
          const found = [loaded, await loaded.default].map((root) => names.reduce((value, name) => value?.[name], root));
          const handler = found.find((value) => typeof value === "function");
          if (!handler) throw failure("HandlerNotFound", `${env._HANDLER} is undefined or not exported`);
          return handler;
        }

        // Where an error that nobody catches is reported; undefined between events.
        let errorTarget = "init/error", isEnding = false;

        function end(error, status, title = "Uncaught Exception") {
          if (isEnding) return;
          isEnding = true;
          const text = describe(error, title), exit = () => process.exit(status);
          if (errorTarget) call("POST", errorTarget, text).then(exit, exit);
          else exit();
        }

        // Code with listeners of its own decides by itself.
        const isAlone = (event) => process.listenerCount(event) === 1;
        process.on("uncaughtException", (error) => isAlone("uncaughtException") && end(error, 129));
        process.on("unhandledRejection", (reason) => {
          if (!isAlone("unhandledRejection")) return;
          if (!isAlone("uncaughtException")) throw reason;
          const error = failure("UnhandledPromiseRejection", String(reason));
          if (reason instanceof Error) error.stack = `${error.name}: ${reason.stack}`;
          end(error, 128, "Unhandled Promise Rejection");
        });

        // Rejections are noticed only after the pending promises have run.
        const isSound = () => new Promise(setImmediate).then(() => !isEnding);

        // Runs when nothing is left to wait for, which ends a handler that returns no promise.
        let onIdle = () => {};
        process.on("beforeExit", () => onIdle());

        function run(handler, headers, body) {
          return new Promise((resolve, reject) => {
            const done = (error, value) => (error == null ? resolve(value) : reject(error));
            const client = headers["lambda-runtime-client-context"];
            const context = {
              functionName: env.AWS_LAMBDA_FUNCTION_NAME,
              functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
              memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
              logGroupName: env.AWS_LAMBDA_LOG_GROUP_NAME,
              logStreamName: env.AWS_LAMBDA_LOG_STREAM_NAME,
              awsRequestId: headers["lambda-runtime-aws-request-id"],
              invokedFunctionArn: headers["lambda-runtime-invoked-function-arn"],
              clientContext: client && JSON.parse(client),
              getRemainingTimeInMillis: () => Math.max(0, headers["lambda-runtime-deadline-ms"] - Date.now()),
              callbackWaitsForEmptyEventLoop: true,
              succeed: resolve,
              fail: reject,
              done,
            };
            process.env._X_AMZN_TRACE_ID = headers["lambda-runtime-trace-id"];
            let settle = () => resolve(null);
            onIdle = () => settle();
            const result = handler(JSON.parse(body), context, (error, value) => {
              if (error != null || !context.callbackWaitsForEmptyEventLoop) done(error, value);
              else settle = () => resolve(value);
            });
            if (typeof result?.then !== "function") return;
            settle = () => reject(failure("NodeJsExit", "The handler's promise was never settled"));
            result.then(resolve, reject);
          });
        }

        async function main() {
          const handler = await load().catch((error) => end(error, 1));
          if (!(await isSound())) return;
          for (;;) {
            errorTarget = undefined;
            const [{ statusCode, headers }, body] = await call("GET", "invocation/next");
            if (statusCode !== 200) process.exit(0);
            requestId = headers["lambda-runtime-aws-request-id"];
            const target = `invocation/${requestId}`;
            errorTarget = `${target}/error`;
            const [outcome, result] = await run(handler, headers, body)
              .then((value) => ["response", JSON.stringify(value) ?? "null"])
              .catch((error) => ["error", describe(error, "Invoke Error")]);
            if (!(await isSound())) return;
            errorTarget = undefined;
            await call("POST", `${target}/${outcome}`, result);
          }
        }

        main().catch((error) => end(error, 1));

        """#
}
