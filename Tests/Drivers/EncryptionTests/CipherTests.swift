import Compression
import SansIO
import StorePorts
import TLS
import Testing

@testable import Encryption

@Suite struct CipherTests {
    private let values = Self.start()
    private let key = DataKeyID(account: 1, number: 2)
    private let place = ValueLocation.parked(DeliveryRef(event: 1, target: 2))

    private static func start(_ byte: UInt8 = 7) -> ValueCipher {
        ValueCipher(OpenSSLCipher(), storeKey: Array(repeating: byte, count: 32), compressor: ZstdCompressor())
    }

    private func hex(_ bytes: [UInt8]) -> String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    private func expectDetectionOfChanges(in value: [UInt8]) {
        var changed = [value + [0]]
        for index in value.indices {
            var flipped = value
            flipped[index] ^= 1 << UInt8(index % 8)
            changed += [flipped, Array(value[..<index])]
        }
        for bytes in changed { #expect(throws: CipherFailure.self) { try values.decrypt(bytes, at: place) } }
    }

    @Test func encryptionMatchesTestCase14OfTheGCMSpecification() throws {
        let prepared = try #require(OpenSSLCipher().prepare(Array(repeating: 0, count: 32)))
        var output = [UInt8](repeating: 0, count: 32)
        let succeeded = [UInt8](repeating: 0, count: 16).withUnsafeBytes { zeros in
            output.withUnsafeMutableBytes {
                prepared.encrypt(
                    zeros,
                    nonce: .init(rebasing: zeros[..<12]),
                    associated: .init(start: nil, count: 0),
                    into: $0
                )
            }
        }
        #expect(succeeded)
        #expect(hex(output) == "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919")
    }

    @Test func derivationMatchesTestCase3OfRFC5869() throws {
        let derived = try #require(OpenSSLCipher().derive(from: Array(repeating: 0x0B, count: 22), context: []))
        #expect(hex(derived) == "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d")
    }

    @Test(arguments: [0, 1, 4_096, 1 << 20])
    func aValueOpensOnlyWithItsStoreKey(size: Int) throws {
        let plaintext = [UInt8](repeating: 65, count: size)
        let value = try values.encrypt(plaintext, at: place, under: key)
        #expect(value.plaintextCount == size)
        #expect(try Self.start().decrypt(value, at: place).bytes == plaintext)
        #expect(throws: CipherFailure.notAuthentic) { try Self.start(8).decrypt(value, at: place) }
    }

    @Test(arguments: [0, 40, 4_096])
    func anAlteredValueIsDetected(size: Int) throws {
        expectDetectionOfChanges(in: try values.encrypt(Array(repeating: 65, count: size), at: place, under: key))
    }

    @Test func aSwappedValueIsDetected() throws {
        let places: [ValueLocation] = [
            place, .parked(DeliveryRef(event: 2, target: 2)), .parked(DeliveryRef(event: 1, target: 3)),
            .retryState(DeliveryRef(event: 1, target: 2)), .configuration("a"), .configuration("b"),
            .message(queue: 1, MessageKey(major: 1, minor: 2)), .message(queue: 1, MessageKey(major: 1, minor: 3)),
            .intake(target: 2, acceptedAt: .zero), .intake(target: 2, acceptedAt: Timestamp(milliseconds: 1)),
        ]
        for origin in places {
            let value = try values.encrypt([1], at: origin, under: key)
            for other in places where other != origin {
                #expect(throws: CipherFailure.notAuthentic) { try values.decrypt(value, at: other) }
            }
        }
    }

    @Test func aBlockIsBoundToItsPosition() throws {
        let blocks = BlockCipher(OpenSSLCipher(), keys: [1: try values.dataKey(key)], current: 1)
        let block = try blocks.encrypt([1, 2], context: [1])
        #expect(try blocks.decrypt(block, context: [1]) == [1, 2])
        #expect(throws: BlockCipher.Failure.corrupt) { try blocks.decrypt(block, context: [2]) }
    }

    private func event(of byte: UInt8, size: Int) throws -> RecentAppends.Event {
        let plaintext = [UInt8](repeating: byte, count: size)
        let ciphertext = try values.encrypt(plaintext, at: .intake(target: 1, acceptedAt: .zero), under: key)
        return RecentAppends.Event(acceptedAt: .zero, plaintext: plaintext, ciphertext: ciphertext)
    }

    @Test(arguments: [(3, 301), (5_000, 5_000)])
    func aCompositeValueIsBoundToItsEvent(head: Int, size: Int) throws {
        let (own, other) = (try event(of: 65, size: size), try event(of: 66, size: size))
        let message = [UInt8](repeating: 1, count: head) + own.plaintext.dropFirst(9)
        let value = try #require(try values.encrypt(message, at: place, under: key, sharing: own)).bytes
        #expect(Array(value.suffix(own.ciphertext.count)) == own.ciphertext)
        #expect(try Self.start().decrypt(value, at: place).bytes == message)
        expectDetectionOfChanges(in: value)
        let spliced = Array(value.dropLast(own.ciphertext.count)) + other.ciphertext
        let headOnly = Array(value.dropLast(own.ciphertext.count).dropFirst(StoredPayload.prefixBytes))
        for bytes in [spliced, headOnly] {
            #expect(throws: CipherFailure.notAuthentic) { try values.decrypt(bytes, at: place) }
        }
    }

    @Test func ciphertextIsNotSharedWithOtherAccountsOrCustomerKeys() throws {
        let own = try event(of: 65, size: 300)
        for id in [DataKeyID(account: 9, number: 2), DataKeyID(account: 1, number: DataKeyID.storedFlag)] {
            #expect(try values.encrypt(own.plaintext, at: place, under: id, sharing: own) == nil)
        }
    }

    @Test func noNonceRepeatsAfterARestartOrAnEviction() throws {
        var nonces: Set<[UInt8]> = []
        var last = try values.encrypt([1], at: place, under: key)
        for _ in 0..<20 {
            let restarted = Self.start()
            for number in 0..<50 {
                if number == 25 { restarted.forget(key) }
                // Reading caches the earlier subkey, which the writer must not adopt.
                _ = try restarted.decrypt(last, at: place)
                last = try restarted.encrypt([1], at: place, under: key)
                nonces.insert(Array(last.prefix(CiphertextHeader.byteCount).suffix(CipherSize.nonce)))
            }
        }
        #expect(nonces.count == 1_000)
    }
}
