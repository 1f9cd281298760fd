import AWSWire
import Archiving
import Authorization
import CloudWatchAPI
import EventModel
import EventsAPI
import Functions
import HTTPTargets
import IdentityAPI
import MemoryPorts
import Queues
import QueuesAPI
import Router
import SansIO
import ServiceHosting
import ServiceRegistry
import SigV4

/// The API front over a whole router in memory, called as a client would: with signed requests.
final class APIScene {
    let shard = VirtualShard()
    let front: APIFront
    let router: EventRouter
    let accounts = ["111122223333", "444455556666"].compactMap { AccountID($0) }
    let store: MemoryStore
    /// The region that calls are for.
    var region = "us-east-1"
    static let secret = "swift/Example+Secret/Key0123456789abcdEFG"

    init(isStrict: Bool = false, regions: Set<String>? = nil) {
        store = MemoryStore { [shard] in shard.post($0) }
        let decider = PolicyDecider(clock: shard)
        var settings = RouterSettings()
        settings.strictCompatibility = isStrict
        settings.regions = regions
        router = EventRouter(
            accounts: Set(accounts),
            store: store,
            clock: shard,
            decider: decider,
            seed: 3,
            settings: settings
        )
        ServiceRegistry.all().install(in: router)
        var keys = AccessKeys()
        for (account, name) in zip(accounts, ["AKIAAAAAAAAAAAAAAAAA", "AKIABBBBBBBBBBBBBBBB"]) {
            keys[name] = AccessKeys.Key(
                credential: SigV4Credential(secret: Self.secret),
                caller: .root(of: account)
            )
        }
        front = APIFront(keys: keys, clock: shard, digest: WeakDigest(), seed: 5)
        front.ledger = router.ledger
        front.serve(EventService(router: router))
        let queues = QueueService(driver: router.queues, access: decider, digest: WeakDigest())
        queues.isStrict = isStrict
        front.serve(queues)
        front.serve(IdentityService(router: router, digest: WeakDigest()))
        front.serve(MetricService(router: router))
        router.start { _ in }
        shard.run()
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

    func call(_ request: HTTPRequest) -> Answer {
        let reply = CapturedReply()
        front.handle(request, reply)
        shard.run()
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

/// Not a cryptographic digest: enough to tell texts and keys apart where signatures themselves are not the point.
struct WeakDigest: SigV4Digest {
    func sha256(_ message: UnsafeRawBufferPointer, into result: UnsafeMutableRawBufferPointer) {
        mix(0x9E37_79B9_7F4A_7C15, [message], result)
    }

    func hmacSHA256(
        key: UnsafeRawBufferPointer,
        message: UnsafeRawBufferPointer,
        into result: UnsafeMutableRawBufferPointer
    ) {
        mix(0xBF58_476D_1CE4_E5B9, [key, message], result)
    }

    private func mix(_ seed: UInt64, _ parts: [UnsafeRawBufferPointer], _ result: UnsafeMutableRawBufferPointer) {
        var state = seed
        for part in parts {
            for byte in part { state = (state ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
            state = (state ^ UInt64(part.count)) &* 0x94D0_49BB_1331_11EB
        }
        var generator = SeededGenerator(seed: state)
        for word in 0..<4 { result.storeBytes(of: generator.next(), toByteOffset: word * 8, as: UInt64.self) }
    }
}
