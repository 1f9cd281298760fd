extension RuntimeScript {
    static let node: String = #"""
        "use strict";
        const fs = require("fs"), http = require("http"), path = require("path"), { pathToFileURL } = require("url");
        const env = { ...process.env }, agent = new http.Agent({ keepAlive: true }), request = http.request, { setImmediate } = globalThis;

        function call(method, target, body) {
          return new Promise((resolve, reject) => {
            request(`http://${env.AWS_LAMBDA_RUNTIME_API}/2018-06-01/runtime/${target}`, { method, agent }, (response) => {
              const parts = [];
              response.on("data", (part) => parts.push(part)).on("error", reject);
              response.on("end", () => resolve([response, Buffer.concat(parts)]));
            }).on("error", reject).end(body);
          });
        }

        function describe(error) {
          console.error(error);
          if (!(error instanceof Error)) return JSON.stringify({ errorType: typeof error, errorMessage: String(error) });
          return JSON.stringify({ errorType: error.name, errorMessage: error.message, trace: String(error.stack).split("\n") });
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

        function end(error, status) {
          if (isEnding) return;
          isEnding = true;
          const text = describe(error), exit = () => process.exit(status);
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
          end(error, 128);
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
          const wanted = env.AWS_EXECUTION_ENV.split("_").pop(), present = `nodejs${parseInt(process.versions.node)}.x`;
          if (wanted !== present) console.error(`warning: the function's runtime is ${wanted}, and this host runs it with ${present}`);
          const handler = await load().catch((error) => end(error, 1));
          if (!(await isSound())) return;
          for (;;) {
            errorTarget = undefined;
            const [{ statusCode, headers }, body] = await call("GET", "invocation/next");
            if (statusCode !== 200) process.exit(0);
            const target = `invocation/${headers["lambda-runtime-aws-request-id"]}`;
            errorTarget = `${target}/error`;
            const [outcome, result] = await run(handler, headers, body)
              .then((value) => ["response", JSON.stringify(value) ?? "null"])
              .catch((error) => ["error", describe(error)]);
            if (!(await isSound())) return;
            errorTarget = undefined;
            await call("POST", `${target}/${outcome}`, result);
          }
        }

        main().catch((error) => end(error, 1));

        """#
}
