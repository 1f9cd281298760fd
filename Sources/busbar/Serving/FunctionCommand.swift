import ArgumentParser
import ClientCredentials
import Foundation
import FunctionHost
import NIOCore
import NIOPosix
import NodeSettings
import UnixSignals

struct FunctionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "function",
        abstract: "Run functions, which rules have as targets.",
        subcommands: [Run.self]
    )

    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "run",
            abstract: "Handle the events of a function, with its deployed code or with a program.",
            discussion: """
                Without a command, the worker fetches the code that was deployed with CreateFunction, and runs it in a sandbox, with a session of the \
                function's role. A program behind -- speaks the Runtime API of AWS Lambda, as every runtime of AWS does. Any number of \
                workers can run a function, on any host that reaches a node. The access key, the region and the node's address come from the \
                options, or from the variables and files of the aws command.
                """
        )

        @Option(help: "The name of the function, the last part of its ARN.")
        var name: String
        @Option(help: "The handler, for programs that read _HANDLER.")
        var handler: String?
        @Option(help: "How many seconds the program may take for an event, from 1 to 900. (default: 60)")
        var timeout: Int?
        @Option(help: "How many seconds the program may take to initialize, from 1 to 3600. (default: --timeout + 10)")
        var initTimeout: Int?
        @Option(help: "How many copies of the program run. Each handles one event at a time.")
        var concurrency = 1
        @Option(help: "The system user who runs deployed code. The worker must run as root.")
        var user: String?
        @Option(
            help: ArgumentHelp(
                "A file or folder of this host that deployed code may read. Repeatable.",
                valueName: "path"
            )
        )
        var allowRead: [String] = []
        @Option(
            help: ArgumentHelp("A file or folder that deployed code may also change. Repeatable.", valueName: "path")
        )
        var allowWrite: [String] = []
        @Option(
            help: ArgumentHelp(
                "A TCP and UDP port on this host's loopback that deployed code may use, like 5432 or 127.0.0.2:5432. Repeatable.",
                valueName: "port"
            ),
            transform: Self.service
        )
        var allowPort: [LoopbackService] = []
        @Option(
            help: ArgumentHelp(
                "A system user whose processes may all take the events of a program behind --, such as a container's. Repeatable.",
                valueName: "user"
            ),
            transform: Self.systemUser
        )
        var allowUser: [uid_t] = []
        @Flag(
            help:
                "Run deployed code without bubblewrap. It then has the host's network, and the files of its user, such as the worker's key."
        )
        var noSandbox: Bool = false
        @Flag(help: "Accept --no-sandbox although the node on this machine has an admin API without users.")
        var allowOpenAdmin: Bool = false
        @Flag(help: "Give each copy of a program behind -- its own processes and temporary files, with bubblewrap.")
        var isolate: Bool = false
        @OptionGroup var tenant: TenantOptions
        @Option(help: "For an https URL: the PEM file of the CA to trust, instead of the system's.")
        var ca: String?
        @Option(help: "The URL of an HTTP proxy through which to reach the node.")
        var proxy: String?
        @Flag(help: "Reach the node as HTTPS_PROXY, HTTP_PROXY and NO_PROXY say.")
        var proxyFromEnvironment: Bool = false
        @Argument(parsing: .postTerminator, help: "The program and its arguments, behind --.")
        var command: [String] = []

        private var seconds: Int { timeout ?? 60 }

        @Sendable private static func service(_ text: String) throws -> LoopbackService {
            guard let service = LoopbackService(text) else {
                throw ValidationError("it takes a port from 1 to 65535, alone or behind an address on loopback.")
            }
            return service
        }

        @Sendable private static func systemUser(_ text: String) throws -> uid_t {
            guard let id: uid_t = getpwnam(text)?.pointee.pw_uid ?? uid_t(text) else {
                throw ValidationError("there is no such user.")
            }
            return id
        }

        func validate() throws {
            let isName = name.utf8.allSatisfy { byte in
                (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20) || byte == 0x2D || byte == 0x5F
            }
            guard isName, (1...64).contains(name.utf8.count) else {
                throw ValidationError("--name takes 1 to 64 letters, digits, '-' and '_'.")
            }
            guard (1...900).contains(seconds) else { throw ValidationError("--timeout takes 1 to 900 seconds.") }
            if let initTimeout, !(1...3_600).contains(initTimeout) {
                throw ValidationError("--init-timeout takes 1 to 3600 seconds.")
            }
            guard (1...100).contains(concurrency) else { throw ValidationError("--concurrency takes 1 to 100 copies.") }
            guard proxy == nil || !proxyFromEnvironment else {
                throw ValidationError("Use only one of --proxy and --proxy-from-environment.")
            }
            guard command.isEmpty || user == nil else { throw ValidationError("--user applies only to deployed code.") }
            guard command.isEmpty || !allowOpenAdmin else {
                throw ValidationError("--allow-open-admin applies only to deployed code.")
            }
            guard allowUser.isEmpty || !(command.isEmpty || isolate) else {
                throw ValidationError("--allow-user needs a program behind --, and excludes --isolate.")
            }
            let opensSandbox: Bool = !(allowRead + allowWrite).isEmpty || !allowPort.isEmpty
            guard command.isEmpty || !(opensSandbox || noSandbox) else {
                throw ValidationError(
                    "--allow-port, --allow-read, --allow-write and --no-sandbox apply only to deployed code."
                )
            }
            guard !noSandbox || !(opensSandbox || isolate) else {
                throw ValidationError("--no-sandbox excludes --allow-read, --allow-write, --allow-port and --isolate.")
            }
            guard !command.isEmpty || (handler == nil && timeout == nil) else {
                throw ValidationError(
                    "--handler and --timeout need a program behind --. Deployed code has its own settings."
                )
            }
        }

        func run() async throws {
            let variables = ProcessInfo.processInfo.environment
            var settings = try AWSSettings(tenant.choice(authority: ca), environment: variables)
            if let proxy { settings.proxy = try ProxySettings(url: proxy, source: "--proxy") }
            if proxyFromEnvironment { settings.proxy = try ProxySettings(environment: variables) }
            let credentials = RenewingCredentials(settings)
            credentials.renewIfDue()
            if case .failure(let failure) = credentials.current, !failure.isTemporary { throw failure }
            credentials.renewInBackground()
            var job = FunctionJob(
                name: name,
                command: command,
                environment: environment(
                    command.isEmpty ? Self.confined(variables, settings) : variables,
                    region: settings.region
                ),
                timeout: .seconds(seconds),
                initTimeout: .seconds(initTimeout ?? seconds + 10),
                handler: handler
            ) { [name] line in
                // A terminal or a pipe that is gone must not end the worker.
                StandardStreams.say("busbar function \(name): \(line)")
            }
            job.allowsOpenAdmin = allowOpenAdmin
            job.allowedPorts = allowPort
            job.allowedUsers = allowUser
            if command.isEmpty || isolate {
                let allowed: AllowedPaths? = noSandbox ? nil : AllowedPaths(readable: allowRead, writable: allowWrite)
                job.workspace = try Workspace(for: job, user: user, allowing: allowed, variables: variables)
            } else if concurrency > 1 {
                StandardStreams.say("busbar function \(name): the copies share /tmp; --isolate gives each its own")
            }
            defer { job.workspace?.remove() }
            let signals = await UnixSignalsSequence(trapping: Self.signals)
            let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
            let crew = try await FunctionCrew.start(
                job,
                settings,
                credentials: credentials,
                concurrency: concurrency,
                group: group
            )
            let watch = Task {
                var count = 0
                for await signal in signals {
                    // A terminal that closes may tell so twice.
                    if signal != .sighup { count += 1 }
                    crew.stop(atOnce: count > 1)
                }
            }
            let reason = await crew.end()
            watch.cancel()
            if let reason { throw AWSSettings.Missing(description: reason) }
        }

        /// The signals that end the command. `nohup` lets it go on after the terminal has closed.
        private static var signals: [UnixSignal] {
            var action = sigaction()
            sigaction(SIGHUP, nil, &action)
            let isIgnored = unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self) == 1
            return [.sigterm, .sigint] + (isIgnored ? [] : [.sighup])
        }

        /// What deployed code gets instead of the worker's variables, which may hold or lead to its key.
        private static func confined(_ own: [String: String], _ settings: AWSSettings) -> [String: String] {
            var variables = [
                "PATH": own["PATH"] ?? "/usr/local/bin:/usr/bin:/bin", "LANG": "C.UTF-8",
                "AWS_ENDPOINT_URL": settings.endpoint,
                "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
                "AWS_EC2_METADATA_DISABLED": "true",
            ]
            for name in ["AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"] {
                variables[name] = settings.authority.map { URL(fileURLWithPath: $0).path }
            }
            return variables
        }

        /// Adds the variables that AWS sets for a function.
        private func environment(_ own: [String: String], region: String) -> [String: String] {
            let place = FileManager.default.currentDirectoryPath
            var variables = own
            variables["AWS_LAMBDA_FUNCTION_NAME"] = name
            variables["AWS_LAMBDA_FUNCTION_VERSION"] = "$LATEST"
            variables["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"] = own["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"] ?? "128"
            variables["AWS_LAMBDA_INITIALIZATION_TYPE"] = "on-demand"
            variables["AWS_LAMBDA_LOG_GROUP_NAME"] = "/aws/lambda/\(name)"
            variables["AWS_LAMBDA_LOG_STREAM_NAME"] = "\(Program.hostName)/\(getpid())"
            variables["AWS_REGION"] = region
            variables["AWS_DEFAULT_REGION"] = region
            variables["LAMBDA_TASK_ROOT"] = own["LAMBDA_TASK_ROOT"] ?? place
            variables["LAMBDA_RUNTIME_DIR"] = own["LAMBDA_RUNTIME_DIR"] ?? place
            variables["TZ"] = own["TZ"] ?? ":UTC"
            variables["_HANDLER"] = handler ?? own["_HANDLER"] ?? command.last
            if let profile = tenant.profile, !command.isEmpty { variables["AWS_PROFILE"] = profile }
            // The Runtime API is at the loopback address, where no proxy leads.
            for (key, other) in [("no_proxy", "NO_PROXY"), ("NO_PROXY", "no_proxy")] {
                let hosts = own[key] ?? own[other] ?? ""
                if hosts != "*" { variables[key] = hosts.isEmpty ? "127.0.0.1" : "\(hosts),127.0.0.1" }
            }
            return variables
        }
    }
}
