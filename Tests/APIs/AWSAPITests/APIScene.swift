import AWSWire
import Assembly
import Authorization
import Encryption
import EventModel
import KeyManagement
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import SigV4

/// The API front over a whole router in memory, called as a client would: with signed requests.
final class APIScene {
    let shard = VirtualShard()
    let parts: AssembledNode
    var front: APIFront { parts.front }
    var router: EventRouter { parts.router }
    let accounts = ["111122223333", "444455556666"].compactMap { AccountID($0) }
    let store: MemoryStore
    /// The region that calls are for.
    var region = "us-east-1"
    static let secret = "swift/Example+Secret/Key0123456789abcdEFG"

    /// Receives the notices of the node.
    var onNotice: (RouterNotice) -> Void {
        get { listener.receive }
        set { listener.receive = newValue }
    }
    private let listener = Listener()

    private final class Listener {
        var receive: (RouterNotice) -> Void = { _ in }
    }

    init(isStrict: Bool = false, regions: Set<String>? = nil, prepare: (inout MemoryEnvironment) -> Void = { _ in }) {
        store = MemoryStore { [shard] in shard.post($0) }
        var settings = AssemblySettings()
        settings.router.strictCompatibility = isStrict
        settings.router.regions = regions
        var environment = MemoryEnvironment(clock: shard, store: store, seed: 3)
        environment.onNotice = { [listener] in listener.receive($0) }
        prepare(&environment)
        parts = AssembledNode(hosting: Set(accounts), settings, in: environment)
        for (account, name) in zip(accounts, ["AKIAAAAAAAAAAAAAAAAA", "AKIABBBBBBBBBBBBBBBB"]) {
            front.keys[name] = Self.key(of: .root(of: account))
        }
        parts.start { _ in }
        shard.run()
    }

    /// Turns on encryption at rest, which KMS keys need.
    func encrypt() {
        guard !router.keys.isStoreEncrypted else { return }
        router.encryption.unlock(storeKey: Array(repeating: 7, count: 32))
        router.encryption.enable { precondition((try? $0.get()) != nil) }
        shard.run()
    }

    static func key(of caller: Caller) -> AccessKeys.Key {
        AccessKeys.Key(credential: SigV4Credential(secret: secret), caller: caller)
    }

    /// An answer, taken apart.
    struct Answer {
        var status = 0
        var code: String?
        var message: String?
        var body: JSONObject = [:]
        var text = ""
        var headers: [HTTPField] = []
    }

    /// Calls an operation of `events` as account a or b.
    @discardableResult
    func events(_ operation: String, _ input: String, as account: Character = "a") -> Answer {
        call(request("AWSEvents.\(operation)", input, service: "events", as: account))
    }

    /// Calls an operation of `sqs`.
    @discardableResult
    func queues(_ operation: String, _ input: String, as account: Character = "a") -> Answer {
        var request = plain("AmazonSQS.\(operation)", input)
        request.headers.append(HTTPField("x-amzn-query-mode", "true"))
        return call(signed(request, service: "sqs", as: account))
    }

    /// Calls an operation over the query protocol.
    @discardableResult
    func form(
        _ fields: String,
        service: String = "sqs",
        path: String = "/",
        method: String = "POST",
        accept: String? = nil,
        as account: Character = "a"
    ) -> Answer {
        var request = plain("", method == "POST" ? fields : "")
        request.method = method
        request.target = method == "POST" ? path : "\(path)?\(fields)"
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        if let accept { request.headers.append(HTTPField("accept", accept)) }
        if method == "POST" {
            request.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8"))
        }
        return call(signed(request, service: service, as: account))
    }

    func request(
        _ target: String,
        _ input: String,
        service: String,
        as account: Character = "a"
    ) -> HTTPRequest {
        signed(plain(target, input), service: service, as: account)
    }

    func plain(_ target: String, _ input: String) -> HTTPRequest {
        HTTPRequest(
            method: "POST",
            target: "/",
            headers: [
                HTTPField("host", "127.0.0.1:8010"),
                HTTPField("content-type", "application/x-amz-json-1.1"),
                HTTPField("x-amz-target", target),
            ],
            body: Array(input.utf8),
            connection: HTTPConnectionInfo(remoteAddress: "127.0.0.1", isSecure: false, majorVersion: 1)
        )
    }

    func signed(
        _ request: HTTPRequest,
        service: String,
        as account: Character = "a",
        secret: String = APIScene.secret,
        offset: Duration = .zero
    ) -> HTTPRequest {
        var request = request
        var signer = SigV4Signer(
            accessKeyID: account == "a" ? "AKIAAAAAAAAAAAAAAAAA" : "AKIABBBBBBBBBBBBBBBB",
            secret: secret,
            region: region,
            service: service
        )
        signer.sign(&request, at: shard.now + offset, digest: WeakDigest())
        return request
    }

    func call(_ request: HTTPRequest, waiting time: Duration? = nil) -> Answer {
        let reply = CapturedReply()
        front.handle(request, reply)
        shard.run()
        if let time { shard.advance(by: time) }
        var answer = Answer()
        guard let response = reply.response else { return answer }
        answer.status = response.status
        answer.headers = response.headers
        answer.text = String(decoding: response.body, as: UTF8.self)
        if let object = (try? JSONValue(parsing: response.body))?.object { answer.body = object }
        answer.code = answer.body["__type"]?.string
        answer.message = answer.body["message"]?.string
        return answer
    }
}

/// Keeps the response.
final class CapturedReply: HTTPReply {
    private(set) var response: HTTPResponse?
    var onCancel: (() -> Void)?
    var onClientEnd: (() -> Void)?

    func send(_ response: HTTPResponse) {
        if self.response == nil { self.response = response }
    }
}
