import EventModel
import NIOCore
import SansIO
import Transport
import WorkerProtocol

/// Everything with which one version of a deployed function is started.
struct Launch {
    /// The node gives each invocation the ID that its program must have.
    let id: String
    let version: String
    /// Nil if the node has no log groups.
    let logGroup: String?
    let logging: LogSettings
    let memorySize: Int
    let runtime: String
    let command: [String]
    let environment: [String: String]
    let folder: CodeFolder
    let workspace: Workspace
    let timeout: Duration
    /// When the session in the environment ends; nil without one.
    let expiresAt: Timestamp?

    /// Covers the wait for an event, and clocks that run at different rates.
    private static let sessionMargin: Duration = .seconds(300)

    /// Whether the session outlasts another event. If not, the program is started again with a new one.
    func isFresh(at now: Timestamp) -> Bool { expiresAt.map { now + timeout + Self.sessionMargin < $0 } ?? true }
}

/// Gets the configuration, a session and the code of a version from the node.
final class Launcher {
    private let job: FunctionJob
    private let node: FunctionNode
    private let workspace: Workspace
    private let cache: CodeCache
    private let clock: EventLoopClock
    /// The launch ID that was last announced for each version.
    private var announced: [String: String] = [:]
    /// The runtimes whose interpreter was found to have another version.
    private var mismatched: Set<String> = []

    init(_ job: FunctionJob, node: FunctionNode, workspace: Workspace, eventLoop: any EventLoop) {
        (self.job, self.node, self.workspace) = (job, node, workspace)
        cache = CodeCache(node: node, workspace: workspace, eventLoop: eventLoop)
        clock = EventLoopClock(eventLoop: eventLoop)
    }

    func prepare(_ version: String, completion: @escaping (Result<Launch, FunctionNode.Failure>) -> Void) {
        let askedAt = clock.now
        node.call("launch", ["Version": .string(version)]) { [self] result in
            let fields: JSONObject
            do throws(FunctionNode.Failure) { fields = try result.get() } catch { return completion(.failure(error)) }
            if let refusal = job.refusal(ofOpenAdminOn: fields["OpenAdminOn"]?.string) {
                return completion(.failure(.permanent(refusal)))
            }
            guard let hash = fields["CodeSha256"]?.string, let size = fields["CodeSize"]?.integer,
                size <= FunctionCode.maximumZipBytes
            else { return completion(.failure(.permanent("the node does not describe the code"))) }
            cache.folder(sha256: hash, size: size, version: version) { [self] result in
                do throws(FunctionNode.Failure) {
                    let launch = try launch(fields, in: try result.get(), askedAt: askedAt)
                    announce(launch, version, fields)
                    completion(.success(launch))
                } catch {
                    // A conflict means that the code was replaced during the download.
                    if error.status == 409 {
                        completion(.failure(.init(description: error.description)))
                    } else {
                        completion(.failure(error))
                    }
                }
            }
        }
    }

    /// Warns once if the interpreter that a program reports is not that of its runtime.
    func note(interpreter: String, of launch: Launch) {
        guard interpreter != launch.runtime, mismatched.insert(launch.runtime).inserted else { return }
        let name: String = String(
            decoding: interpreter.utf8.prefix(32).filter { (0x21..<0x7F).contains($0) },
            as: UTF8.self
        )
        job.say("warning: the function's runtime is \(launch.runtime), and this host runs it with \(name)")
    }

    private func announce(_ launch: Launch, _ version: String, _ fields: JSONObject) {
        guard announced.updateValue(launch.id, forKey: version) != launch.id else { return }
        job.say("loaded version \(version) (CodeSha256 \(launch.folder.sha256))")
        guard launch.expiresAt == nil else { return }
        job.say("the role \(fields["Role"]?.string ?? "") does not exist, so the code gets no credentials")
    }

    private func launch(_ fields: JSONObject, in folder: CodeFolder, askedAt: Timestamp) throws(FunctionNode.Failure)
        -> Launch
    {
        let (runtime, credentials) = (fields["Runtime"]?.string ?? "", fields["Credentials"]?.object)
        var environment = job.environment
        let root = workspace.sandbox == nil ? folder.path : Sandbox.codeFolder
        environment["LD_LIBRARY_PATH"] = "\(root):\(root)/lib"
        environment["NODE_PATH"] = [job.environment["NODE_PATH"], root].compactMap(\.self).joined(separator: ":")
        for variable in fields["Environment"]?.object?["Variables"]?.object?.members ?? [] {
            environment[variable.key] = variable.value.string
        }
        environment["_HANDLER"] = fields["Handler"]?.string
        environment["AWS_EXECUTION_ENV"] = "AWS_Lambda_\(runtime)"
        environment["AWS_LAMBDA_FUNCTION_VERSION"] = fields["Version"]?.string
        environment["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"] = fields["MemorySize"]?.text
        environment["LAMBDA_TASK_ROOT"] = root
        environment["LAMBDA_RUNTIME_DIR"] = workspace.runtimeFolder
        environment["AWS_ACCESS_KEY_ID"] = credentials?["AccessKeyId"]?.string
        environment["AWS_SECRET_ACCESS_KEY"] = credentials?["SecretAccessKey"]?.string
        environment["AWS_SESSION_TOKEN"] = credentials?["SessionToken"]?.string
        let logging: LogSettings = LogSettings(fields["LoggingConfig"]?.object)
        if logging.isJSON { environment["AWS_LAMBDA_LOG_FORMAT"] = "JSON" }
        if let level = logging.applicationLevel { environment["AWS_LAMBDA_LOG_LEVEL"] = level.rawValue }
        return Launch(
            id: fields["LaunchId"]?.string ?? "",
            version: fields["Version"]?.string ?? FunctionVersion.latest,
            logGroup: fields["LogGroupName"]?.string,
            logging: logging,
            memorySize: fields["MemorySize"]?.integer ?? 128,
            runtime: runtime,
            command: try command(for: runtime, in: root),
            environment: environment,
            folder: folder,
            workspace: workspace,
            timeout: .seconds(fields["Timeout"]?.integer ?? 3),
            expiresAt: credentials?["Seconds"]?.integer.map { askedAt + .seconds($0) }
        )
    }

    private func command(for runtime: String, in root: String) throws(FunctionNode.Failure) -> [String] {
        switch FunctionRuntime(runtime) {
        case .python?: [try find("python3", for: runtime), "-u", "-B", workspace.runtimeFolder + Workspace.pythonName]
        case .node?: [try find("node", for: runtime), workspace.runtimeFolder + Workspace.nodeName]
        case .provided?: [root + "/bootstrap"]
        case nil: throw .permanent("this worker does not support the runtime \(runtime)")
        }
    }

    /// Searches the worker's `PATH`, not one that the function sets.
    private func find(_ program: String, for runtime: String) throws(FunctionNode.Failure) -> String {
        guard let path = workspace.sandbox?.view?.interpreters[program] ?? Program.find(program, in: job.environment)
        else {
            throw .permanent("the runtime \(runtime) needs \(program) on the PATH of the worker on \(Program.hostName)")
        }
        return path
    }
}
