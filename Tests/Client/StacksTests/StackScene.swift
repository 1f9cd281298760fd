import AWSWire
import Assembly
import Authorization
import Encryption
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import SigV4
import StackCalls
import StackResources
import StorePorts
import TemplateTree

/// A whole node in memory, with an encrypted store and two accounts, and the blocking clients that call it in virtual time.
final class StackScene {
    static let first = "111122223333"
    static let second = "444455556666"
    static let region = "us-east-1"
    static let endpoint = "http://127.0.0.1:8010"

    enum Fault: CaseIterable {
        /// The process ends, and the node never gets the call.
        case diesBefore
        /// The process ends after the call has had its effect.
        case diesAfter
        case refused
        case losesResponse
    }

    struct Call {
        let service: StackService
        let request: HTTPClientRequest

        /// The name of the operation, or the method and the path of a REST call.
        var operation: String {
            if let target = request.headers.first(where: { $0.name.lowercased() == "x-amz-target" }) {
                return String(target.value.split(separator: ".").last ?? "")
            }
            guard service == .iam || service == .sts else {
                return "\(request.method) \(request.target.prefix { $0 != "?" })"
            }
            let fields = request.content.split(separator: UInt8(ascii: "&"))
            let action = fields.first { $0.starts(with: "Action=".utf8) } ?? []
            return String(decoding: action.dropFirst("Action=".utf8.count), as: UTF8.self)
        }
    }

    let shard = VirtualShard()
    let store: MemoryStore
    let code = Code()
    private(set) var node: AssembledNode
    /// The calls of all processes, without those of ``call(_:_:_:as:)``.
    private(set) var calls: [Call] = []
    var callCount: Int { calls.count }
    /// Asked before each of these calls.
    var fault: (Call) -> Fault? = { _ in nil }
    var hasPendingFault: Bool { !faults.isEmpty }

    private var faults: [Int: Fault] = [:]
    private var starts: UInt64 = 0
    private let assemble: (UInt64) -> AssembledNode
    private static let secret = "swift/Example+Secret/Key0123456789abcdEFG"

    init(isStrict: Bool = false, prepare: @escaping (inout MemoryEnvironment) -> Void = { _ in }) throws {
        let store = MemoryStore { [shard] in shard.post($0) }
        self.store = store
        assemble = { [shard] seed in
            var settings = AssemblySettings()
            settings.router.strictCompatibility = isStrict
            var environment = MemoryEnvironment(clock: shard, store: store, seed: seed)
            prepare(&environment)
            return AssembledNode(hosting: [Self.id(Self.first), Self.id(Self.second)], settings, in: environment)
        }
        node = assemble(starts)
        try start()
        try wait { node.router.encryption.enable(completion: $0) }.get()
    }

    /// Breaks the cycles between the node and its timers.
    deinit { shard.crash() }

    static func id(_ account: String) -> AccountID {
        guard let id = AccountID(account) else { preconditionFailure("\(account) is not an account") }
        return id
    }

    /// Starts the node again after a power failure.
    func restart() throws {
        shard.crash()
        store.crash()
        starts += 1
        node = assemble(starts)
        try start()
    }

    private func start() throws {
        node.router.encryption.unlock(storeKey: Array(repeating: 7, count: 32))
        _ = try wait { node.start(completion: $0) }.get()
    }

    func advance(by duration: Duration) { shard.advance(by: duration) }

    /// Runs the node until an operation completes, for at most a minute.
    func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws(CallFailure) -> Value {
        var result: Value?
        operation { result = $0 }
        shard.run()
        var steps = 0
        while result == nil, steps < 6_000 {
            shard.advance(by: .milliseconds(10))
            steps += 1
        }
        guard let result else { throw CallFailure(.uncertain, "the node does not respond") }
        return result
    }

    /// Makes a call fail. The next call has the number 1.
    func inject(_ fault: Fault, atCall number: Int) {
        precondition(number > 0, "the call is in the past")
        faults[calls.count + number] = fault
    }

    func clearFaults() {
        faults = [:]
        fault = { _ in nil }
    }

    func process(for account: String = StackScene.first) -> Process {
        Process(self, caller: .root(of: Self.id(account)), isObserved: true)
    }

    /// A new process with the root key of an account.
    func site(for account: String = StackScene.first) -> ResourceSite { site(as: .root(of: Self.id(account))) }

    /// A new process of the first account, to which a policy denies one operation.
    func site(denying operation: String) -> ResourceSite {
        var site = site()
        site.caller = Denying(operation, of: site.caller)
        return site
    }

    func site(as caller: Caller) -> ResourceSite {
        let process = Process(self, caller: caller, isObserved: true)
        return ResourceSite(
            caller: WireCaller(transport: process, clock: process),
            clock: process,
            code: code,
            partition: "aws",
            region: Self.region,
            account: caller.account.description
        )
    }

    /// A call of a bystander, which is not counted and has no faults.
    @discardableResult
    func call(_ service: StackService, _ operation: String, _ input: JSONObject, as account: String = StackScene.first)
        throws(CallFailure) -> JSONObject
    {
        let process = Process(self, caller: .root(of: Self.id(account)), isObserved: false)
        return try WireCaller(transport: process, clock: process).call(service, operation, input)
    }

    @discardableResult
    func call(
        _ service: StackService,
        _ operation: String,
        _ input: String = "{}",
        as account: String = StackScene.first
    )
        throws(CallFailure) -> JSONObject
    {
        guard let object = (try? JSONValue(parsing: input))?.object else {
            throw CallFailure(.refused, "the input of the test is not a JSON object: \(input)")
        }
        return try call(service, operation, object, as: account)
    }

    /// Gives a signed request to the node, without running the node.
    func submit(_ call: Call, as caller: Caller, completion: @escaping (HTTPResponse) -> Void) {
        let sent = call.request
        var request = HTTPRequest(
            method: sent.method,
            target: sent.target,
            headers: [HTTPField("host", sent.authority)]
                + sent.headers.map { HTTPField($0.name.lowercased(), $0.value) },
            body: sent.body,
            connection: HTTPConnectionInfo(remoteAddress: "127.0.0.1", isSecure: false, majorVersion: 1)
        )
        let key = "AKIAAAAA\(caller.account)"
        node.front.keys[key] = AccessKeys.Key(credential: SigV4Credential(secret: Self.secret), caller: caller)
        var signer = SigV4Signer(
            accessKeyID: key,
            secret: Self.secret,
            region: Self.region,
            service: call.service.signingName
        )
        signer.sign(&request, at: shard.now, digest: WeakDigest())
        node.front.handle(request, Reply(completion))
    }

    private func observe(_ call: Call) -> Fault? {
        calls.append(call)
        return faults.removeValue(forKey: calls.count) ?? fault(call)
    }

    /// One run of a command. Once it has died, it has no effect on the node or on its time.
    final class Process: CallTransport, BlockingClock {
        private let scene: StackScene
        private let caller: Caller
        private let isObserved: Bool
        private var timeSinceDeath = Duration.zero
        private(set) var isDead = false

        fileprivate init(_ scene: StackScene, caller: Caller, isObserved: Bool) {
            (self.scene, self.caller, self.isObserved) = (scene, caller, isObserved)
        }

        var elapsed: Duration { .milliseconds(scene.shard.uptime.milliseconds) + timeSinceDeath }

        func pause(for duration: Duration) {
            if isDead { timeSinceDeath += duration } else { scene.advance(by: duration) }
        }

        func endpoint(of service: StackService) -> String { StackScene.endpoint }

        func send(_ request: HTTPClientRequest, to service: StackService) throws(CallFailure) -> HTTPResponse {
            let death = CallFailure(.uncertain, "the process has died")
            guard !isDead else { throw death }
            let call = Call(service: service, request: request)
            let fault = isObserved ? scene.observe(call) : nil
            isDead = fault == .diesBefore || fault == .diesAfter
            if fault == .diesBefore { throw death }
            if fault == .refused { throw CallFailure(.refused, code: "InjectedFault", "the test refuses this call") }
            let response: HTTPResponse = try scene.wait { scene.submit(call, as: caller, completion: $0) }
            if fault == .diesAfter { throw death }
            if fault == .losesResponse { throw CallFailure(.uncertain, "the response was lost") }
            return response
        }
    }

    /// The node of the scene takes any bytes for a zip.
    final class Code: CodeSource {
        /// The contents by path.
        var files: [String: String] = [:]

        func archive(at path: String) throws(TemplateError) -> CodeArchive {
            guard let text = files[path] else { throw TemplateError(line: nil, "\(path) does not exist") }
            return try archive(ofFile: "code", containing: text)
        }

        func archive(ofFile name: String, containing text: String) throws(TemplateError) -> CodeArchive {
            let bytes = Array("\(name):\(text)".utf8)
            var hash = [UInt8](repeating: 0, count: 32)
            hash.withUnsafeMutableBytes { result in bytes.withUnsafeBytes { WeakDigest().sha256($0, into: result) } }
            return CodeArchive(bytes: bytes, sha256: Base64.encode(hash))
        }
    }

    private final class Denying: AWSCaller {
        private let denied: String
        private let caller: any AWSCaller

        init(_ denied: String, of caller: any AWSCaller) {
            self.denied = denied
            self.caller = caller
        }

        func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject {
            guard operation != denied else { throw CallFailure(.denied, code: "AccessDeniedException", operation) }
            return try caller.call(service, operation, input)
        }
    }

    private final class Reply: HTTPReply {
        var onCancel: (() -> Void)?
        var onClientEnd: (() -> Void)?
        private let receive: (HTTPResponse) -> Void

        init(_ receive: @escaping (HTTPResponse) -> Void) { self.receive = receive }

        func send(_ response: HTTPResponse) { receive(response) }
    }
}
