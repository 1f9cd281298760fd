import Accounting
import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts
import TLS
import Testing

@testable import Encryption

/// An unlocked store in which queue N and target N belong to account N.
private final class Scene: CustomerKeyPort {
    let shard = VirtualShard()
    let base: MemoryStore
    let store: EncryptedStore
    let ring: KeyRing
    private let key = [UInt8](repeating: 7, count: 32)

    init(isEnabled: Bool = true) throws {
        base = MemoryStore(schedule: shard.post)
        store = EncryptedStore(
            base,
            clock: shard,
            cipher: OpenSSLCipher(),
            compressor: nil,
            sharesCiphertext: false,
            onHistoryKey: { _ in },
            onCorruption: { _ in }
        )
        ring = KeyRing(
            store,
            sharing: ResourceStorage(
                store: store,
                clock: shard,
                budget: MemoryLedger(clock: shard),
                changes: SerialChanges(),
                isPaused: { _ in false }
            )
        )
        ring.customerKeys = self
        store.resource = { place in
            switch place {
            case .queue(let number), .target(let number):
                AccountID("00000000000" + String(number)).map {
                    KeyedResource(.queue, region: "r", account: $0, name: "q")
                }
            default: nil
            }
        }
        store.unlock(storeKey: key)
        try run(store.load)
        if isEnabled { try run { store.enable(completion: $0) } }
    }

    func wrap(_ dataKey: [UInt8], under _: String, context: [UInt8]) -> [UInt8]? {
        OpenSSLCipher().seal(dataKey, key: key, associated: context)
    }

    func unwrap(_ wrapped: [UInt8], under _: String, context: [UInt8]) -> [UInt8]? {
        OpenSSLCipher().open(wrapped, key: key, associated: context)
    }

    @discardableResult func run<Value>(_ operation: (@escaping StoreCompletion<Value>) -> Void) throws -> Value {
        var result: Result<Value, StoreError>?
        operation { result = $0 }
        shard.run()
        shard.advance(by: .seconds(1))
        return try #require(result).get()
    }

    func bind(to key: String) throws {
        let resource = try #require(store.resource(.queue(1)))
        try run { ring.bind(resource, to: key, completion: $0) }
    }

    func send(_ content: [UInt8], to queue: UInt64, through port: (any StorePort)? = nil) throws {
        let message = QueueMessage(
            key: MessageKey(major: 1, minor: 0),
            sentAt: shard.now,
            visibleAt: shard.now,
            content: content
        )
        try run { (port ?? store).send(QueueSend(queue: queue, messages: [message], durable: true), completion: $0) }
    }

    /// Sends a subscriber's copy of an event, and returns the end of what the store has.
    func copy(_ body: [UInt8], of event: UInt64, to queue: UInt64) throws -> [UInt8] {
        let key = MessageKey(major: 1, minor: 0)
        let message = QueueMessage(key: key, sentAt: shard.now, visibleAt: shard.now, content: [UInt8(queue)] + body)
        var send = QueueSend(queue: queue, messages: [message], durable: false)
        send.bodies = [QueueSend.Body(event: event, count: body.count)]
        try run { store.send(send, completion: $0) }
        return Array(try #require(try receive(queue, through: base).first).suffix(body.count))
    }

    func receive(_ queue: UInt64, through port: (any StorePort)? = nil) throws -> [[UInt8]] {
        try run {
            (port ?? store).receive(
                queue: queue,
                now: shard.now,
                limit: 1,
                hiddenUntil: shard.now,
                redrive: nil,
                within: .nodeWithoutLimit,
                completion: $0
            )
        }.messages.map(\.content)
    }
}

@Suite struct EncryptedStoreTests {
    @Test func onlyEqualCopiesOfOneEventWithoutACustomerKeyShareTheirCiphertext() throws {
        let scene = try Scene()
        try scene.bind(to: "key")
        let body = [UInt8](repeating: 9, count: 1_000)
        let cut = [8] + body.dropFirst()
        let ends = [
            try scene.copy(body, of: 7, to: 2), try scene.copy(body, of: 7, to: 3), try scene.copy(body, of: 7, to: 1),
            try scene.copy(cut, of: 7, to: 4), try scene.copy(body, of: 8, to: 5),
        ]
        #expect(ends[0] == ends[1] && Set(ends).count == 4 && !ends.contains(body))
        for queue: UInt8 in 1...5 { #expect(try scene.receive(UInt64(queue)) == [[queue] + (queue == 4 ? cut : body)]) }
        try scene.run { scene.ring.erase(key: "key", completion: $0) }
        #expect(try scene.receive(1).isEmpty)
        #expect(try scene.receive(2) == [[2] + body])
    }

    @Test func aMessageOfAnotherAccountOrInPlaintextIsRefused() throws {
        let scene = try Scene()
        try scene.send([1], to: 1)
        try scene.send(try #require(try scene.receive(1, through: scene.base).first), to: 2, through: scene.base)
        try scene.send([1], to: 3, through: scene.base)
        for queue: UInt64 in [2, 3] { #expect(throws: StoreError.self) { try scene.receive(queue) } }
        #expect(scene.store.status.authenticationFailures == 2)
        #expect(try scene.receive(1) == [[1]])
    }

    @Test func deletingTheCurrentKeyErasesMessagesAndCountsThem() throws {
        let scene = try Scene()
        try scene.bind(to: "old")
        for queue: UInt64 in [1, 2] { try scene.send([1], to: queue) }
        try scene.bind(to: "new")
        try scene.run { scene.ring.erase(key: "old", completion: $0) }
        #expect(try scene.receive(1) == [[1]])
        try scene.run { scene.ring.erase(key: "new", completion: $0) }
        #expect(try scene.receive(1).isEmpty)
        #expect(try scene.receive(1, through: scene.base).isEmpty)
        #expect(try scene.receive(2) == [[1]])
        #expect(scene.store.status.erasedValues == 1)
        #expect(scene.store.status.authenticationFailures == 0)
        #expect(throws: StoreError.self) { try scene.send([1], to: 1) }
    }

    @Test func readingAQueueRemovesItsErasedMessages() throws {
        let scene = try Scene()
        try scene.bind(to: "key")
        try scene.send([1], to: 1)
        try scene.run { scene.ring.erase(key: "key", completion: $0) }
        let messages: [QueueMessage] = try scene.run {
            scene.store.messages(queue: 1, after: nil, limit: 9, within: .node(bytes: 9_999), completion: $0)
        }
        #expect(try messages.isEmpty && scene.receive(1, through: scene.base).isEmpty)
    }

    @Test func recoveryCountsErasedEvents() throws {
        let scene = try Scene()
        try scene.bind(to: "key")
        let events = [1, 2].map { (target: UInt64) in
            IntakeRecord(acceptedAt: .zero, event: [UInt8(target)], targets: [target])
        }
        try scene.run { scene.store.append(events, settling: [], completion: $0) }
        try scene.run { scene.ring.erase(key: "key", completion: $0) }
        scene.base.crash()
        var records: [RecoveredRecord] = []
        try scene.run { scene.store.recover(visit: { records += $0 }, completion: $0) }
        let damage = scene.store.decrypt(recovered: &records)
        #expect(damage.isEmpty)
        #expect(records.map(\.event) == [[2]])
        #expect(scene.store.status.erasedValues == 1)
    }

    @Test func aRandomKeyThatBeginsWithTheMarkerIsConverted() throws {
        let scene = try Scene(isEnabled: false)
        let value: [UInt8] = [0xFF, 0x42, 0x45, 0x01] + Array(repeating: 0, count: 28)
        func read(_ port: any StorePort) throws -> [[UInt8]] {
            try scene.run { port.configuration(prefix: "key", within: .nodeWithoutLimit, completion: $0) }.map(\.value)
        }
        try scene.run { scene.store.configure([ConfigurationChange(key: "key", value: value)], completion: $0) }
        #expect(try read(scene.store) == [value])
        try scene.run { scene.store.enable(completion: $0) }
        #expect(try read(scene.store) == [value])
        #expect(try read(scene.base) != [value])
    }

    @Test func onlyListedRowsMayBypassEncryption() throws {
        let store = try Scene().store
        #expect(store.refusal(ofDirect: ConfigurationChange(key: "edge-invitation/1", value: [1])) == nil)
        #expect(store.refusal(ofDirect: ConfigurationChange(key: "other/1", value: nil)) == nil)
        #expect(store.refusal(ofDirect: ConfigurationChange(key: "other/1", value: [1])) != nil)
    }
}
