import EventModel
import Foundation
import Logging
import SansIO
import Synchronization
import Testing

@testable import NodeSettings
@testable import RootKeys

@Suite final class RootKeyRingTests {
    private let folder = FileManager.default.temporaryDirectory.path + "/root-keys-\(UUID())"
    private let key = StoreKey(bytes: Array(1...32))

    init() throws {
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        for name in ["a.key", "b.key", "data/c.key"] {
            try DurableFile.write(SealingKey.generate(), to: "\(folder)/\(name)")
        }
        try DurableFile.write("the-secret\n", to: folder + "/secret")
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func settings(_ rootKey: String) throws -> EncryptionSettings? {
        try DurableFile.write("data: \(folder)/data\nencryption: {rootKey: \(rootKey)}\n", to: folder + "/main.yaml")
        return try EncryptionSettings.load(from: folder + "/main.yaml")
    }

    private func ring(_ rootKey: String, server: Server = Server([])) throws -> RootKeyRing {
        RootKeyRing(try settings(rootKey), client: HolderClient { request, _ in server.respond(request) })
    }

    private final class Server: Sendable {
        private let state: Mutex<(script: [(Int, String)], requests: [HTTPClientRequest])>

        init(_ script: [(Int, String)]) { state = Mutex((script, [])) }

        var requests: [HTTPClientRequest] { state.withLock { $0.requests } }

        func respond(_ request: HTTPClientRequest) -> HTTPResponse {
            state.withLock { state in
                state.requests.append(request)
                let (status, body) = state.script.isEmpty ? (500, "") : state.script.removeFirst()
                return HTTPResponse(status: status, body: Array(body.utf8))
            }
        }
    }

    private static let vault = "{vault: {url: 'https://v.test', key: k, tokenFile: secret}}"
    private static let kms =
        "{awsKms: {arn: 'arn:aws:kms:eu-west-1:111122223333:key/1', key: {id: A, secretFile: secret}}}"
    private static let encrypted = (200, #"{"data": {"ciphertext": "vault:v3:AAAA"}}"#)

    @Test(arguments: [
        ("{}", "exactly one of file"), ("{file: a.key, vault: {}}", "exactly one of file"),
        ("{file: secret}", "64 hexadecimal"), ("{file: absent}", "cannot be read"),
        ("{file: data/c.key}", "outside the data directory"),
        (vault.replacing("https", with: "http"), "https://"), (vault.replacing("key: k", with: "key: ../k"), "a name"),
        (vault.replacing(", tokenFile: secret", with: ""), "exactly one of tokenFile"),
        (kms.replacing("key/1", with: "alias/a"), "not an alias"),
    ])
    func aMistakeIsOneError(rootKey: String, text: String) throws {
        let error = try #require(throws: ConfigurationFile.Invalid.self) { try settings(rootKey) }
        #expect(
            error.problems.count == 1 && "\(error)".contains(text) && !"\(error)".contains("the-secret"),
            "\(error)"
        )
    }

    @Test func onlyItsRootKeyUnwrapsAKey() throws {
        let wrapped = try ring("{file: a.key}").wrap(key)
        #expect(try ring("{file: a.key}").unwrap(wrapped) == (key, false))
        #expect(try ring("{file: b.key}, previousRootKeys: [{file: a.key}]").unwrap(wrapped) == (key, true))
        #expect(throws: RootKeyFailure.self) { try ring("{file: b.key}").unwrap(wrapped) }
    }

    @Test func anAlteredRecordNeverYieldsAnotherKey() throws {
        let ring = try ring("{file: a.key}")
        let record = try ring.wrap(key).encoded
        for bit in 0..<record.count * 8 {
            var altered = record
            altered[bit / 8] ^= 1 << (bit % 8)
            #expect([nil, key].contains(try? ring.unwrap(WrappedStoreKey(decoding: altered)).key))
        }
    }

    private static let appRole = vault.replacing(
        "tokenFile: secret",
        with: "namespace: n, appRole: {roleId: r, secretIdFile: secret}"
    )
    private static let invalidSecret = (400, #"{"errors": ["invalid role or secret ID"]}"#)

    @Test func aDestroyedSecretIDShowsWhileEarlierTokensWork() throws {
        let login = { (token: String) in (200, #"{"auth": {"client_token": "\#(token)"}}"#) }
        let decrypted = (200, #"{"data": {"plaintext": "\#(Base64.encode(key.bytes))"}}"#)
        let server = Server([
            login("one"), Self.encrypted, (204, ""), login("two"), decrypted, (403, ""), Self.invalidSecret,
        ])
        let ring = try ring(Self.appRole, server: server)
        let wrapped = try ring.wrap(key)
        #expect(wrapped.rootKey == "transit/k (v3) at https://v.test")
        let failure = #expect(throws: RootKeyFailure.self) { try ring.unwrap(wrapped) }
        #expect(failure?.description.contains("the login with status 400") == true)
        let header = { (name: String) in server.requests.map { $0.headers.first { $0.name == name }?.value } }
        #expect(header("x-vault-token") == [nil, "one", "one", nil, "two", "two", nil])
        #expect(Set(header("x-vault-namespace")) == ["n"])
    }

    @Test(arguments: [false, true]) func aRefusedSecretIDIsNotTriedAgainSoon(inCrashLoop: Bool) throws {
        let server = Server(
            [(503, ""), Self.invalidSecret, Self.invalidSecret, (403, "")] + repeatElement(Self.invalidSecret, count: 2)
        )
        let settings = try settings("\(Self.appRole), previousRootKeys: [\(Self.appRole)]")
        var time = Timestamp(milliseconds: 1_768_480_496_000)
        func start() -> RootKeyRing {
            let refusals = RefusedLogins(in: inCrashLoop ? folder : nil)
            refusals.now = { time }
            return RootKeyRing(
                settings,
                client: HolderClient { request, _ in server.respond(request) },
                refusals: refusals
            )
        }
        var ring = start()
        let wrapped = WrappedStoreKey(keyID: key.id, holder: "vault", rootKey: "k", ciphertext: "c", time: "")
        func logins(during seconds: Int) -> Int {
            let before = server.requests.count
            for _ in 0..<seconds / 20 {
                if inCrashLoop { ring = start() }
                #expect(throws: RootKeyFailure.self) { try ring.unwrap(wrapped) }
                time = time + .seconds(20)
            }
            return server.requests.count - before
        }
        #expect(logins(during: 3_600) == 2, "an outage is no refusal")
        #expect(logins(during: 600) == 1, "after an hour")
        try DurableFile.write("another-secret\n", to: folder + "/secret")
        #expect(logins(during: 60) == 1, "a new secret is tried at once")
        #expect(logins(during: 600) == 1, "a locked role is tried after a minute")
        time = time + .seconds(-86_400)
        #expect(logins(during: 600) == 1, "a clock that is set back ends the pause")
    }

    @Test func aDeletedPreviousKeyFailsTheCheck() async throws {
        let wrapped = try ring("{file: a.key}, previousRootKeys: [{file: b.key}]").wrap(key)
        let log = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
        let cache = StoreKeyCache(NodeConfiguration(), file: folder + "/main.yaml", log: log)
        cache.follow(wrapped)
        await cache.check()
        try FileManager.default.removeItem(atPath: folder + "/b.key")
        await cache.check()
        let reason = try #require(cache.status.failure).description
        #expect(reason.contains("previousRootKeys") && !reason.contains("\n"))
        #expect(try await cache.key() == key)
        _ = try configured()
        await cache.check()
        #expect(cache.status.failure == nil)
    }

    @Test(arguments: [(403, ""), (200, #"{"data": {"plaintext": "AAAA"}}"#)])
    func aKeyThatCannotBeUnwrappedIsNotWrapped(status: Int, body: String) throws {
        let ring = try ring(Self.vault, server: Server([Self.encrypted, (status, body)]))
        #expect(throws: RootKeyFailure.self) { try ring.wrap(key) }
    }

    @Test(arguments: [
        (vault, 503, "", true), (vault, 307, "", true), (vault, 400, "", false), (vault, 200, "<html>", false),
        (kms, 400, #"{"__type": "a#ThrottlingException"}"#, true),
        (kms, 400, #"{"__type": "DisabledException"}"#, false),
    ])
    func onlySomeFailuresAreWorthWaitingFor(rootKey: String, status: Int, body: String, isTemporary: Bool) throws {
        let ring = try ring(rootKey, server: Server([(status, body)]))
        let failure = #expect(throws: RootKeyFailure.self) { try ring.wrap(key) }
        #expect(failure?.isTemporary == isTemporary)
    }

    @Test func theCacheAsksOnceAndOutlivesTheHolder() async throws {
        let cache = StoreKeyCache(
            NodeConfiguration(),
            file: try configured(),
            log: Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
        )
        cache.follow(try ring("{file: a.key}").wrap(key))
        for _ in 0..<3 { #expect(try await cache.key() == key) }
        #expect(cache.status.calls == 1)
        try FileManager.default.removeItem(atPath: folder + "/a.key")
        await cache.check()
        #expect(cache.status.failure != nil && cache.status.key == key)
        cache.follow(try ring("{file: b.key}").wrap(.generate()))
        #expect(cache.status.key == nil, "the key of another store")
    }

    private func configured() throws -> String {
        _ = try settings("{file: a.key}")
        return folder + "/main.yaml"
    }
}
